// SPDX-License-Identifier: Apache-2.0
// Host authentication, from the request to the simulated kernel.
#include <cerrno>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fixtures/machine.h"
#include "model/cluster_keys.h"
#include "operations/keys.h"
#include "status/view.h"

namespace dnvme::daemon {
namespace {

class HostAuthentication : public Machine {
  protected:
    void set_up_with_secret() {
        set_up_node();
        ASSERT_TRUE(ring_->generate(cluster().self.uuid(), 1));
        agent_->use_keys(ring_);
        ASSERT_DONE(create_volume("v1"));
        v1::CreateHostRequest request;
        request.set_name("secure");
        request.set_nqn(nqn_);
        request.set_authenticate(true);
        ASSERT_DONE(run(daemon::create_host, request));
    }
    Status attach_secure() {
        v1::AttachRequest request;
        request.set_volume("v1");
        request.set_host("secure");
        return run(daemon::attach_volume, request);
    }
    Status rewrap() {
        return run(
            +[](const Context& context, const v1::RotateClusterKeyRequest& /*request*/) {
                return rewrap_secrets(context);
            },
            v1::RotateClusterKeyRequest());
    }

    const std::string nqn_ = "nqn.2027-01.org.example:secure";
    std::shared_ptr<keys::KeyRing> ring_ = std::make_shared<keys::KeyRing>();
};

TEST_F(HostAuthentication, HostIsNotAllowedIfSettingItsSecretFails) {
    set_up_with_secret();
    sim_.fail_matching("set the secret", ENOMEM);
    EXPECT_FALSE(attach_secure());
    EXPECT_THAT(sim_.history(), testing::Each(testing::Not(testing::HasSubstr("allow"))));
    sim_.fail_matching("", 0);
    ASSERT_DONE(attach_secure());
    EXPECT_THAT(sim_.history(), testing::Contains(testing::HasSubstr("allow")));
    EXPECT_TRUE(sim_.state().host_secrets.contains(nqn_));
}

TEST_F(HostAuthentication, RewrapChangesWrappingKeyButNotKernel) {
    set_up_with_secret();
    ASSERT_DONE(attach_secure());
    const std::size_t steps = sim_.history().size();
    const std::string id = ring_->generate(cluster().self.uuid(), 2).value();
    ASSERT_DONE(rewrap());
    EXPECT_THAT(model::wrapping_key_ids(cluster()), testing::ElementsAre(id));
    EXPECT_EQ(sim_.history().size(), steps);
    EXPECT_EQ(rewrap().error().code(), Code::exists);
    EXPECT_EQ(view_host(cluster(), cluster().hosts.at("secure")).host().cluster_key_id(), id);
}

TEST_F(HostAuthentication, RejectsHostWithNqnOfNode) {
    set_up_node();
    v1::CreateHostRequest request;
    request.set_name("impostor");
    request.set_nqn(model::node_nqn(cluster().nodes.at("n1").uuid()));
    EXPECT_EQ(run(daemon::create_host, request).error().code(), Code::exists);
}

}  // namespace
}  // namespace dnvme::daemon
