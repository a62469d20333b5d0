// SPDX-License-Identifier: Apache-2.0
#include "sys/nvmet/nvmet_configfs.h"

#include <cerrno>
#include <fstream>
#include <future>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/names.h"
#include "nvmet/fake_nvmet.h"
#include "plan/layers/frontend/frontend.h"

namespace dnvme::sys {
namespace {

namespace fs = std::filesystem;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

const std::string kUuid = "11111111-2222-3333-4444-555555555555";
const std::string kFrontendNqn = model::subsystem_nqn(kUuid);
const std::string kHostNqn = "nqn.2014-08.org.example:host1";
const std::string kForeign = "nqn.2014-08.org.example:foreign";

plan::NvmetNamespace frontend_namespace() {
    return {.device_uuid = plan::kFrontendKind.dm_uuid(kUuid),
            .uuid = kUuid,
            .nguid = kUuid,
            .enabled = true};
}

class NvmetTest : public ::testing::Test {
  protected:
    static void ok(const Status& done) { EXPECT_TRUE(done) << done.error().message(); }
    NvmetState state() {
        auto state = nvmet.probe();
        EXPECT_TRUE(state);
        return *state;
    }
    void export_volume() {
        ok(nvmet.create_host(kHostNqn));
        ok(nvmet.create_subsystem({kFrontendNqn, "0123456789abcdef0123"}));
        ok(nvmet.create_namespace(kFrontendNqn, 1, frontend_namespace()));
        ok(nvmet.allow_host(kFrontendNqn, kHostNqn));
        ok(nvmet.create_port({.id = 3, .address = "fd00::1", .service = 4423, .subsystems = {}}));
        ok(nvmet.link(3, kFrontendNqn));
    }
    void make_foreign(const std::string& host) {
        ok(fake.make_dir(fake.root() / "subsystems" / kForeign));
        ok(fake.link(fake.root() / "hosts" / host,
                     fake.root() / "subsystems" / kForeign / "allowed_hosts" / host));
    }

    FakeNvmet fake;
    NvmetConfigfs nvmet{fake, fake.root(), std::chrono::milliseconds(0)};
};

TEST_F(NvmetTest, ProbeReturnsCreatedExport) {
    export_volume();
    const NvmetState made = state();
    const plan::NvmetSubsystem expected{.nqn = kFrontendNqn,
                                        .serial = "0123456789abcdef0123",
                                        .namespaces = {{1, frontend_namespace()}},
                                        .allowed_hosts = {kHostNqn}};
    ASSERT_EQ(made.subsystems.size(), 1U);
    EXPECT_EQ(made.subsystems.at(kFrontendNqn), expected);
    ASSERT_EQ(made.ports.size(), 1U);
    EXPECT_EQ(made.ports.at(3), (plan::NvmetPort{3, "fd00::1", 4423, {kFrontendNqn}}));
    EXPECT_THAT(made.hosts, ElementsAre(kHostNqn));
}

/// The kernel does not report the announced size, so a restarted daemon announces every size again.
TEST_F(NvmetTest, RemembersWhichSizeWasAnnounced) {
    const auto size = [](NvmetConfigfs& of) {
        return of.probe()->subsystems.at(kFrontendNqn).namespaces.at(1).size_bytes;
    };
    export_volume();
    EXPECT_EQ(size(nvmet), 0U);
    ok(nvmet.announce_size({.nqn = kFrontendNqn, .nsid = 1, .size_bytes = 1 << 30}));
    EXPECT_EQ(size(nvmet), 1U << 30);
    const Path asked = fake.root() / "subsystems" / kFrontendNqn / "namespaces/1/revalidate_size";
    EXPECT_EQ(ConfigFs::read(asked).value(), "1");
    NvmetConfigfs after_restart(fake, fake.root());
    EXPECT_EQ(size(after_restart), 0U);
}

TEST_F(NvmetTest, NamespaceLeftByInterruptedRescanIsIgnoredAndRemoved) {
    export_volume();
    const Path namespaces = fake.root() / "subsystems" / kFrontendNqn / "namespaces";
    for (const bool rescan : {true, false}) {
        ok(fake.make_dir(namespaces / "1000"));
        EXPECT_EQ(state().subsystems.at(kFrontendNqn).namespaces.size(), 1U)
            << "reporting the leftover namespace would disconnect the hosts";
        ok(nvmet.announce_size(
            {.nqn = kFrontendNqn, .nsid = 1, .size_bytes = 512, .rescan = rescan}));
        EXPECT_THAT(ConfigFs::list(namespaces).value(), ElementsAre("1"));
    }
    ok(fake.make_dir(namespaces / "1000"));
    ok(nvmet.remove_namespace(kFrontendNqn, 1));
    EXPECT_TRUE(ConfigFs::list(namespaces).value().empty());
}

/// The cache may show external changes late, but shows the instance's own changes immediately.
TEST_F(NvmetTest, OwnChangesInvalidateCachedState) {
    NvmetConfigfs remembers(fake, fake.root(), std::chrono::hours(1));
    const auto reported = [&] {
        auto state = remembers.probe();
        return *state;
    };
    export_volume();
    ok(remembers.create_host("nqn.2014-08.org.example:host2"));
    const NvmetState before = reported();
    ok(nvmet.allow_host(kFrontendNqn, "nqn.2014-08.org.example:host2"));
    ok(nvmet.set_access(3, true));
    EXPECT_EQ(reported().subsystems, before.subsystems);
    EXPECT_EQ(reported().ports, before.ports);
    ok(remembers.disallow_host(kFrontendNqn, kHostNqn));
    EXPECT_EQ(reported().subsystems, state().subsystems);
    ok(remembers.unlink(3, kFrontendNqn));
    EXPECT_EQ(reported().ports, state().ports);
    EXPECT_TRUE(reported().ports.at(3).inaccessible);
    ok(remembers.remove_namespace(kFrontendNqn, 1));
    EXPECT_THAT(reported().subsystems.at(kFrontendNqn).namespaces, IsEmpty());
    ok(remembers.remove_port(3));
    EXPECT_THAT(reported().ports, IsEmpty());
}

TEST_F(NvmetTest, PortOfAStandbyIsInaccessibleFromTheStart) {
    ok(nvmet.create_port({.id = 3,
                          .address = "192.0.2.1",
                          .service = 4423,
                          .subsystems = {},
                          .inaccessible = true}));
    EXPECT_TRUE(state().ports.at(3).inaccessible);
    EXPECT_EQ(fake.calls.back(), "write ports/3/ana_groups/1/ana_state=inaccessible");
    ok(nvmet.set_access(3, false));
    EXPECT_FALSE(state().ports.at(3).inaccessible);
    ok(nvmet.remove_port(3));
}

TEST_F(NvmetTest, SubsystemGetsRequestedControllerIdRange) {
    ok(nvmet.create_subsystem({kFrontendNqn, "s", {.first = 13001, .last = 26000}}));
    EXPECT_EQ(state().subsystems.at(kFrontendNqn).ids,
              (model::ControllerIds{.first = 13001, .last = 26000}));
}

TEST_F(NvmetTest, QueuesAreLimitedBeforeTheSubsystemLooksComplete) {
    using testing::EndsWith;
    ok(nvmet.create_subsystem({.nqn = kFrontendNqn, .serial = "s", .io_queues = 8}));
    EXPECT_THAT(fake.calls, ElementsAre(testing::StartsWith("mkdir"), EndsWith("attr_model=dnvme"),
                                        EndsWith("attr_qid_max=8"), EndsWith("attr_serial=s"),
                                        EndsWith("attr_allow_any_host=0")));
}

TEST_F(NvmetTest, IdentityIsWrittenBeforeNamespaceIsEnabled) {
    ok(nvmet.create_subsystem({kFrontendNqn, "s"}));
    fake.calls.clear();
    ok(nvmet.create_namespace(kFrontendNqn, 1, frontend_namespace()));
    const std::string dir = "subsystems/" + kFrontendNqn + "/namespaces/1";
    EXPECT_THAT(
        fake.calls,
        ElementsAre("mkdir " + dir,
                    "write " + dir + "/device_path=/dev/mapper/dnvme-frontend-" + kUuid,
                    "write " + dir + "/device_uuid=" + kUuid,
                    "write " + dir + "/device_nguid=" + kUuid, "write " + dir + "/enable=1"));
}

TEST_F(NvmetTest, SubsystemGetsModelFirstAndAllowsNoHost) {
    ok(nvmet.create_subsystem({kFrontendNqn, "serial"}));
    const std::string dir = "subsystems/" + kFrontendNqn;
    EXPECT_THAT(fake.calls, ElementsAre("mkdir " + dir, "write " + dir + "/attr_model=dnvme",
                                        "write " + dir + "/attr_serial=serial",
                                        "write " + dir + "/attr_allow_any_host=0"));
}

TEST_F(NvmetTest, PortGetsAddressFamilyOfItsAddress) {
    ok(nvmet.create_port({.id = 1, .address = "10.0.0.1", .service = 4420, .subsystems = {}}));
    EXPECT_THAT(fake.calls, Contains("write ports/1/addr_adrfam=ipv4"));
    ok(nvmet.create_port({.id = 2, .address = "::1", .service = 4421, .subsystems = {}}));
    EXPECT_THAT(fake.calls, Contains("write ports/2/addr_adrfam=ipv6"));
    EXPECT_THAT(fake.calls, Contains("write ports/2/addr_trtype=tcp"));
}

TEST_F(NvmetTest, ExportCanBeRemovedCompletely) {
    export_volume();
    ok(nvmet.unlink(3, kFrontendNqn));
    ok(nvmet.remove_port(3));
    ok(nvmet.disallow_host(kFrontendNqn, kHostNqn));
    ok(nvmet.remove_namespace(kFrontendNqn, 1));
    ok(nvmet.remove_subsystem(kFrontendNqn));
    ok(nvmet.remove_host(kHostNqn));
    for (const char* dir : {"hosts", "subsystems", "ports"})
        EXPECT_TRUE(fs::is_empty(fake.root() / dir)) << dir;
}

TEST_F(NvmetTest, BlockedPortRemovalDoesNotBlockCaller) {
    std::promise<void> ended;
    fake.wait_on("rmdir ports/1", ended.get_future().share());
    for (const std::uint16_t id : {1, 2})
        ok(nvmet.create_port({.id = id, .address = "::1", .service = id, .subsystems = {}}));
    ok(nvmet.remove_port(1));
    EXPECT_THAT(state().ports, ElementsAre(Pair(2, testing::_)));
    const Status another = nvmet.remove_port(2);
    ASSERT_FALSE(another);
    EXPECT_EQ(another.error().code(), Code::unavailable);
    EXPECT_FALSE(nvmet.create_port({.id = 3, .address = "::1", .service = 3, .subsystems = {}}));
    EXPECT_THAT(state().ports, ElementsAre(Pair(2, testing::_)));
    ended.set_value();
    while (!nvmet.remove_port(2))
        std::this_thread::yield();
    EXPECT_TRUE(fs::is_empty(fake.root() / "ports"));
}

TEST_F(NvmetTest, NamespaceIsDisabledBeforeItIsRemoved) {
    export_volume();
    fake.calls.clear();
    ok(nvmet.remove_namespace(kFrontendNqn, 1));
    const std::string dir = "subsystems/" + kFrontendNqn + "/namespaces/1";
    EXPECT_THAT(fake.calls, ElementsAre("write " + dir + "/enable=0", "rmdir " + dir));
}

TEST_F(NvmetTest, FailedCreationIsRolledBack) {
    ok(nvmet.create_subsystem({kFrontendNqn, "s"}));
    fake.fail_on("enable=1", EBUSY);
    const Status refused = nvmet.create_namespace(kFrontendNqn, 1, frontend_namespace());
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().sys_errno(), EBUSY);
    EXPECT_TRUE(state().subsystems.at(kFrontendNqn).namespaces.empty());
    ok(nvmet.remove_subsystem(kFrontendNqn));

    fake.fail_on("attr_serial", EINVAL);
    EXPECT_FALSE(nvmet.create_subsystem({kFrontendNqn, "s"}));
    EXPECT_TRUE(fs::is_empty(fake.root() / "subsystems"));

    fake.fail_on("addr_trsvcid", EINVAL);
    EXPECT_FALSE(nvmet.create_port({.id = 1, .address = "::", .service = 1, .subsystems = {}}));
    EXPECT_TRUE(fs::is_empty(fake.root() / "ports"));
}

TEST_F(NvmetTest, AdoptsUnconfiguredPortAndSubsystemLeftByCrash) {
    ok(fake.make_dir(fake.root() / "ports/1"));
    EXPECT_THAT(state().ports, IsEmpty());
    ok(nvmet.create_port({.id = 1, .address = "10.0.0.1", .service = 4420, .subsystems = {}}));
    EXPECT_EQ(state().ports.at(1).service, 4420);
    ok(fake.make_dir(fake.root() / "subsystems" / kFrontendNqn));
    EXPECT_THAT(state().subsystems, IsEmpty());
    ok(nvmet.create_subsystem({kFrontendNqn, "s"}));
    EXPECT_EQ(state().subsystems.size(), 1U);
}

TEST_F(NvmetTest, PortWithoutSubsystemIsStillOurs) {
    ok(nvmet.create_port({.id = 7, .address = "10.0.0.1", .service = 4420, .subsystems = {}}));
    EXPECT_EQ(state().ports.at(7), (plan::NvmetPort{7, "10.0.0.1", 4420, {}}));
}

TEST_F(NvmetTest, ForeignSubsystemAndPortAreNeitherReportedNorAdopted) {
    ok(fake.make_dir(fake.root() / "hosts" / kHostNqn));
    make_foreign(kHostNqn);
    ok(fake.make_dir(fake.root() / "ports/1"));
    ok(fake.link(fake.root() / "subsystems" / kForeign,
                 fake.root() / "ports/1/subsystems" / kForeign));
    const NvmetState seen = state();
    EXPECT_THAT(seen.subsystems, IsEmpty());
    EXPECT_THAT(seen.ports, IsEmpty());

    const Status port =
        nvmet.create_port({.id = 1, .address = "::", .service = 1, .subsystems = {}});
    ASSERT_FALSE(port);
    EXPECT_EQ(port.error().code(), Code::exists);
    EXPECT_THAT(port.error().message(), HasSubstr("ports/1"));
    EXPECT_TRUE(fs::exists(fake.root() / "ports/1/subsystems" / kForeign));
}

TEST_F(NvmetTest, UnlinkedPortIsAdoptedOnlyIfAddressMatches) {
    ok(fake.make_dir(fake.root() / "ports/1"));
    ok(fake.write(fake.root() / "ports/1/addr_traddr", "192.0.2.1"));
    ok(fake.write(fake.root() / "ports/1/addr_trsvcid", "4420"));
    const Status taken =
        nvmet.create_port({.id = 1, .address = "192.0.2.2", .service = 4420, .subsystems = {}});
    ASSERT_FALSE(taken);
    EXPECT_EQ(taken.error().code(), Code::exists);
    ok(nvmet.create_port({.id = 1, .address = "192.0.2.1", .service = 4420, .subsystems = {}}));
}

TEST_F(NvmetTest, OurLinkInAForeignPortCanBeCutButThePortStays) {
    ok(nvmet.create_subsystem({kFrontendNqn, "s"}));
    ok(fake.make_dir(fake.root() / "ports/9"));
    ok(nvmet.link(9, kFrontendNqn));
    EXPECT_THAT(state().ports.at(9).subsystems, ElementsAre(kFrontendNqn));
    ok(nvmet.unlink(9, kFrontendNqn));
    ok(nvmet.remove_port(9));
    EXPECT_TRUE(fs::exists(fake.root() / "ports/9"));
}

TEST_F(NvmetTest, FailedRemovalOfLinkedPortKeepsOwnershipMark) {
    export_volume();
    const Status removed = nvmet.remove_port(3);
    ASSERT_FALSE(removed);
    EXPECT_EQ(removed.error().sys_errno(), ENOTEMPTY);
    ok(nvmet.unlink(3, kFrontendNqn));
    EXPECT_TRUE(state().ports.contains(3));
}

TEST_F(NvmetTest, HostThatAForeignSubsystemAllowsStays) {
    ok(nvmet.create_host(kHostNqn));
    make_foreign(kHostNqn);
    ok(nvmet.remove_host(kHostNqn));
    EXPECT_THAT(state().hosts, ElementsAre(kHostNqn));
}

TEST_F(NvmetTest, HostThatWeAllowIsNotRemoved) {
    export_volume();
    const Status removed = nvmet.remove_host(kHostNqn);
    ASSERT_FALSE(removed);
    EXPECT_EQ(removed.error().code(), Code::precondition);
}

TEST_F(NvmetTest, NamespaceOfAnotherDeviceIsShownWithoutUuid) {
    export_volume();
    std::ofstream(fake.root() / "subsystems" / kFrontendNqn / "namespaces/1/device_path")
        << "/dev/sda\n";
    EXPECT_EQ(state().subsystems.at(kFrontendNqn).namespaces.at(1).device_uuid, "");
}

TEST_F(NvmetTest, ProbeIsEmptyAndCreationFailsWithoutModule) {
    NvmetConfigfs missing{fake, fake.root() / "none"};
    const auto seen = missing.probe();
    ASSERT_TRUE(seen);
    EXPECT_THAT(seen->subsystems, IsEmpty());
    const Status created = missing.create_subsystem({kFrontendNqn, "s"});
    ASSERT_FALSE(created);
    EXPECT_EQ(created.error().code(), Code::unavailable);
    EXPECT_THAT(created.error().message(), HasSubstr("nvmet"));
}

}  // namespace
}  // namespace dnvme::sys
