// SPDX-License-Identifier: Apache-2.0
// DH-HMAC-CHAP between nodes and for hosts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/sample.h"
#include "fixtures/world.h"
#include "model/cluster_keys.h"
#include "model/names.h"
#include "model/topology.h"
#include "plan/desired/secrets.h"

namespace dnvme::plan {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

/// n1 owns a mirror that has a member on n2. Both nodes have the same cluster keys.
class Authentication : public testing::Test {
  protected:
    Authentication() {
        v1::Volume& volume = add_volume(world_.store, "v0", 1, v1::REDUNDANCY_RAID1);
        place(world_.store, volume, "n1");
        attach(volume, "h0");
        member_nqn_ = model::logical_disk_nqn(volume.legs(0).members(1).uuid());
        volume_nqn_ = model::subsystem_nqn(volume.uuid());
        world_.store.key_ring = ring_;
        first_ = rotate();
        for (const char* node : {"n1", "n2"})
            reported(node) = {.key_ids = {first_}, .export_key_id = first_};
    }
    std::string rotate() { return ring_->generate(world_.store.self.uuid(), 1).value(); }
    model::NodeKeys& reported(const std::string& node) { return world_.store.node_keys[node]; }
    std::string n1_nqn() const { return model::node_nqn(world_.store.nodes.at("n1").uuid()); }
    /// The secret that n2 requires of n1, and the one that n1 presents.
    std::string required() { return secret_of_host(world_.kernels["n2"], n1_nqn()).reveal(); }
    std::string presented() {
        return world_.kernels["n1"].connections.at(member_nqn_).secret.reveal();
    }
    v1::Host& host() { return world_.store.hosts.at("h0"); }
    void give_host_a_secret() {
        *host().mutable_secret() =
            model::new_wrapped_key(world_.store, keys::kDhchapKeyBytes, host().uuid()).value();
    }
    std::set<std::string> admitted_hosts() {
        return world_.kernels["n1"].subsystems.at(volume_nqn_).allowed_hosts;
    }
    SecretProgress progress(const std::string& node) {
        return secret_progress(world_.desire(node).kernel, world_.probe(node));
    }

    World world_{nodes_with_disks(2)};
    std::shared_ptr<keys::KeyRing> ring_ = std::make_shared<keys::KeyRing>();
    std::string first_;
    std::string member_nqn_;
    std::string volume_nqn_;
};

TEST_F(Authentication, TheSecretIsSetBeforeTheNodeIsAdmitted) {
    const std::vector<Action> plan = world_.plan("n2");
    const auto place = [&]<class Step>(const Step& /*type*/) {
        return std::ranges::find_if(
                   plan, [](const Action& a) { return std::holds_alternative<Step>(a); }) -
               plan.begin();
    };
    EXPECT_LT(place(SetHostSecret{}), place(AllowHost{}));
    world_.run("n2");
    for (const auto& steps : {plan, world_.plan("n1")})
        EXPECT_THAT(sentences(steps), testing::Each(Not(HasSubstr("DHHC"))));
    world_.settle();
    EXPECT_THAT(required(), HasSubstr("DHHC-1:00:"));
    EXPECT_EQ(presented(), required());
}

TEST_F(Authentication, AConnectionGetsANewSecretOnlyWhenTheTargetHasAnnouncedIt) {
    world_.settle();
    const std::string before = required();
    const std::string second = rotate();
    EXPECT_THAT(sentences(world_.plan("n1")), IsEmpty());
    EXPECT_EQ(progress("n2"), SecretProgress::none);
    EXPECT_THAT(sentences(world_.plan("n2")), ElementsAre(HasSubstr("set the secret")));
    world_.settle();
    EXPECT_EQ(progress("n2"), SecretProgress::all);
    EXPECT_NE(required(), before);
    EXPECT_EQ(presented(), before);

    world_.store.node_keys.erase("n2");
    EXPECT_THAT(sentences(world_.plan("n1")), IsEmpty()) << "the daemon of n2 is offline";
    reported("n2").export_key_id = "a key that n1 lacks";
    EXPECT_THAT(sentences(world_.plan("n1")), IsEmpty());

    reported("n2").export_key_id = second;
    EXPECT_EQ(progress("n1"), SecretProgress::exports);
    EXPECT_THAT(sentences(world_.plan("n1")), ElementsAre(HasSubstr("with a new secret")));
    world_.settle();
    EXPECT_EQ(presented(), required());
}

TEST_F(Authentication, ANodeWithoutSupportIsExemptEvenWhileItsDaemonIsOffline) {
    reported("n1").no_authentication = "old kernel";
    world_.settle();
    EXPECT_EQ(required(), "");
    EXPECT_EQ(presented(), "");
    world_.store.node_keys.erase("n1");
    EXPECT_THAT(sentences(world_.plan("n2")), IsEmpty());
}

TEST_F(Authentication, ANodeThatHasNotReportedMustAuthenticate) {
    world_.store.node_keys.erase("n1");
    world_.run("n2");
    EXPECT_NE(required(), "");
}

TEST_F(Authentication, WithoutAClusterKeyNoNodeIsAdmitted) {
    world_.store.key_ring = std::make_shared<keys::KeyRing>();
    world_.run("n2");
    EXPECT_THAT(world_.kernels["n2"].subsystems.at(member_nqn_).allowed_hosts, IsEmpty());
    EXPECT_THAT(world_.kernels["n2"].ports, IsEmpty());
}

TEST_F(Authentication, TheLossOfTheClusterKeyChangesNothingThatExists) {
    give_host_a_secret();
    world_.settle();
    world_.store.key_ring = std::make_shared<keys::KeyRing>();
    EXPECT_THAT(sentences(world_.plan("n1")), IsEmpty());
    EXPECT_THAT(sentences(world_.plan("n2")), IsEmpty());
}

TEST_F(Authentication, AChangeOfAHostsSecretKeepsItsConnections) {
    world_.settle();
    give_host_a_secret();
    EXPECT_THAT(sentences(world_.plan("n1")), ElementsAre(HasSubstr("set the secret")));
    world_.settle();
    EXPECT_TRUE(secret_of_host(world_.kernels["n1"], host().nqn()) ==
                model::host_secret(world_.store, host()).value());
    EXPECT_THAT(admitted_hosts(), ElementsAre(host().nqn()));
    host().clear_secret();
    EXPECT_THAT(sentences(world_.plan("n1")), ElementsAre(HasSubstr("remove the secret")));
}

TEST_F(Authentication, AKernelThatCannotVerifyASecretDoesNotAdmitTheHost) {
    give_host_a_secret();
    reported("n1").lacks_dhchap = true;
    reported("n1").no_authentication = "old kernel";
    world_.settle();
    EXPECT_THAT(admitted_hosts(), IsEmpty());
}

}  // namespace
}  // namespace dnvme::plan
