// SPDX-License-Identifier: Apache-2.0
#include <regex>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <linux/dm-dnvme.h>

#include "base/whole_file.h"
#include "preflight/checks.h"

namespace dnvme::preflight {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

/// The first group of each match of @p pattern in a file of the source tree.
std::set<std::string> matches_in(const std::string& file, const std::string& pattern) {
    const std::string text = read_whole(DNVME_TOP "/" + file).value();
    const std::regex expression(pattern);
    return {std::sregex_token_iterator(text.begin(), text.end(), expression, 1), {}};
}

/// A machine that is fit for both roles, with no module loaded.
class NodeCheck : public testing::Test {
  protected:
    NodeCheck() {
        for (const Need& need : needs_of(Role::node))
            module(need.module).file = {.version = version_, .parameters = {"multipath"}};
    }
    Module& module(const std::string& name) { return facts_.modules[name]; }
    void load(const std::string& name) {
        module(name).is_loaded = true;
        module(name).loaded_version = version_;
        facts_.btf.insert(name);
    }
    /// "CHECK failed" or "CHECK warning" for each finding. Their texts are in text_.
    std::vector<std::string> findings(Role role = Role::node) {
        std::vector<std::string> found;
        text_.clear();
        for (const Finding& one : evaluate(role, facts_, {portal_})) {
            EXPECT_EQ(one.fix.empty(), one.level == Level::ok) << one.check;
            text_ += one.message + ": " + one.fix + "\n";
            if (one.level != Level::ok)
                found.push_back(one.check + (one.level == Level::failed ? " failed" : " warning"));
        }
        return found;
    }

    const std::string version_ = fmt::format("{}.{}.0", DNVME_VERSION_MAJOR, DNVME_VERSION_MINOR);
    Facts facts_{.release = "6.12.9-amd64",
                 .has_headers = true,
                 .btf = {"vmlinux"},
                 .ftrace_enabled = "1",
                 .has_thin_tools = true,
                 .host_nqn = "nqn.2014-08.com.example:h1",
                 .addresses = std::set<std::string>{"192.0.2.10"},
                 .is_clock_synchronized = true};
    Endpoint portal_{"192.0.2.10", 4420};
    std::string text_;
};

TEST_F(NodeCheck, KernelVersion) {
    for (const char* release : {"6.1.0-9-amd64", "6.10.2", "7.0.0-rc1", "10.0.1"}) {
        facts_.release = release;
        EXPECT_THAT(findings(), IsEmpty()) << release;
        EXPECT_THAT(findings(Role::host), IsEmpty()) << release;
    }
    for (const char* release : {"6.0.19", "5.14.0-503.el9"}) {
        facts_.release = release;
        EXPECT_THAT(findings(), ElementsAre("kernel failed")) << release;
        EXPECT_THAT(findings(Role::host), ElementsAre("kernel warning")) << release;
    }
}

TEST_F(NodeCheck, StockModules) {
    module("raid456").file.reset();
    EXPECT_THAT(findings(), ElementsAre("kernel-modules warning"));
    EXPECT_THAT(text_, HasSubstr("raid456 is missing (needed for raid5 and raid6)"));
    module("configfs").file.reset();
    EXPECT_THAT(findings(), ElementsAre("kernel-modules failed"));
    EXPECT_THAT(findings(Role::host), IsEmpty());
    module("nvme_tcp").load_error = "Exec format error";
    EXPECT_THAT(findings(Role::host), ElementsAre("kernel-modules failed"));
}

TEST_F(NodeCheck, MissingModuleNamesItsPackageAndTheHeaders) {
    module("nvmet_mpath_ext").file.reset();
    EXPECT_THAT(findings(), ElementsAre("nvmet-mpath-ext failed"));
    EXPECT_THAT(text_, HasSubstr("install nvmet-mpath-ext-dkms"));
    EXPECT_THAT(text_, Not(HasSubstr("headers")));
    facts_.has_headers = false;
    findings();
    EXPECT_THAT(text_, HasSubstr("linux-headers-6.12.9-amd64"));
    EXPECT_THAT(findings(Role::host), IsEmpty());
}

TEST_F(NodeCheck, ModuleVersions) {
    Module& target = module("dm_dnvme");
    target.file->version = "0.1.0";
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme failed"));
    load("dm_dnvme");
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme warning"));
    target.file->version = version_ + "1";
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme warning"));
    EXPECT_THAT(text_, HasSubstr("reboot"));
    target.loaded_version = "0.1.0";
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme failed"));
    target.loaded_version = version_;
    target.file.reset();
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme warning"));
    EXPECT_THAT(text_, HasSubstr("no longer installed"));
}

TEST_F(NodeCheck, DamagedModule) {
    module("dm_dnvme").file->version.clear();
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme failed"));
    EXPECT_THAT(text_, HasSubstr("dkms install --force dm-dnvme/"));
    load("dm_dnvme");
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme warning"));
}

TEST_F(NodeCheck, ModuleOfAnotherKernel) {
    module("dm_dnvme").file->release = facts_.release;
    EXPECT_THAT(findings(), IsEmpty());
    module("dm_dnvme").file->release = "6.12.8-amd64";
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme warning"));
    EXPECT_THAT(text_, HasSubstr("built for kernel 6.12.8-amd64"));
    load("dm_dnvme");
    EXPECT_THAT(findings(), IsEmpty());
}

TEST_F(NodeCheck, DisabledModules) {
    module("dm_raid").file->install_command = "modprobe --ignore-install dm_raid && true";
    EXPECT_THAT(findings(), IsEmpty());
    module("raid456").file->install_command = "/bin/true";
    EXPECT_THAT(findings(), ElementsAre("modprobe warning"));
    module("dm_dnvme").file->install_command = "/bin/false";
    EXPECT_THAT(findings(), ElementsAre("modprobe failed"));
    EXPECT_THAT(text_, HasSubstr("disables raid456, dm-dnvme"));
    EXPECT_THAT(findings(Role::host), IsEmpty());
    load("dm_dnvme");
    EXPECT_THAT(findings(), ElementsAre("modprobe warning"));
}

TEST_F(NodeCheck, MultipathSettingNeedsAReboot) {
    load("nvme_core");
    module("nvme_core").parameters["multipath"] = "Y";
    module("nvme_core").file->options = "io_timeout=60 multipath=N";
    EXPECT_THAT(findings(Role::host), ElementsAre("multipath warning"));
}

TEST_F(NodeCheck, Signatures) {
    facts_.signatures_enforced_by = "Secure Boot";
    module("dm_dnvme").file->is_signed = true;
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme warning", "nvmet-mpath-ext failed"));
    module("dm_dnvme").load_error = "Key was rejected by service";
    load("nvmet_mpath_ext");
    EXPECT_THAT(findings(), ElementsAre("dm-dnvme failed"));
    EXPECT_THAT(text_, HasSubstr("Key was rejected"));
    EXPECT_THAT(text_, HasSubstr("enroll the key"));
}

TEST_F(NodeCheck, NextKernel) {
    facts_.newer = {.release = "7.3.1", .has_headers = false};
    for (const Need& need : needs_of(Role::node))
        facts_.newer->modules.insert(need.module);
    facts_.newer->modules.erase("nvme_mpath_ext");
    EXPECT_THAT(findings(), IsEmpty());
    facts_.newer->modules.erase("dm_dnvme");
    EXPECT_THAT(findings(), ElementsAre("next-kernel warning"));
    EXPECT_THAT(text_, HasSubstr("7.3.1 lacks dm-dnvme"));
    EXPECT_THAT(text_, HasSubstr("linux-headers-7.3.1"));
    facts_.newer->modules.erase("nvmet_mpath_ext");
    findings();
    EXPECT_THAT(text_, HasSubstr("dm-dnvme-dkms and nvmet-mpath-ext-dkms"));
}

TEST_F(NodeCheck, Btf) {
    module("dm_mod").is_loaded = true;
    EXPECT_THAT(findings(), ElementsAre("btf failed")) << "no module has BTF";
    load("dm_mod");
    EXPECT_THAT(findings(), IsEmpty());
    module("nvmet_tcp").is_loaded = true;
    EXPECT_THAT(findings(), ElementsAre("btf failed"));
    EXPECT_THAT(text_, HasSubstr("/sys/kernel/btf/nvmet_tcp"));
    module("nvmet_tcp").file->is_builtin = true;
    EXPECT_THAT(findings(), IsEmpty());
    facts_.btf.clear();
    EXPECT_THAT(findings(), ElementsAre("btf failed"));
    EXPECT_THAT(findings(Role::host), IsEmpty());
    module("nvmet_mpath_ext").parameters["btf"] = "/opt/nvmet.btf";
    EXPECT_THAT(findings(), IsEmpty());
    module("nvmet_mpath_ext").missing_btf_file = "/opt/nvmet.btf";
    EXPECT_THAT(findings(), ElementsAre("btf failed"));
}

TEST_F(NodeCheck, Hooks) {
    facts_.hook_points.emplace(kHookedFunctions.begin(), kHookedFunctions.end());
    EXPECT_THAT(findings(), IsEmpty());
    load("nvmet_mpath_ext");
    module("nvmet_mpath_ext").parameters["armed"] = "N";
    EXPECT_THAT(findings(), ElementsAre("hooks failed"));
    facts_.hook_points->erase(kHookedFunctions[1]);
    findings();
    EXPECT_THAT(text_, HasSubstr(kHookedFunctions[1]));
    module("nvmet_mpath_ext").parameters["armed"] = "Y";
    EXPECT_THAT(findings(), IsEmpty());
    for (const char* value : {"0", ""}) {
        facts_.ftrace_enabled = value;
        EXPECT_THAT(findings(), ElementsAre("hooks failed"));
    }
}

TEST_F(NodeCheck, HookedFunctionsAreThoseOfTheModule) {
    // These are hooked only if the kernel has DH-HMAC-CHAP.
    std::vector<std::string> all{"nvmet_execute_io_connect", "nvmet_execute_prop_set",
                                 "nvmet_destroy_auth"};
    all.insert(all.end(), kHookedFunctions.begin(), kHookedFunctions.end());
    EXPECT_THAT(matches_in("kernel/nvme-mpath-ext/target/hook.c", R"re(\.symbol = "(\w+)")re"),
                testing::UnorderedElementsAreArray(all));
}

TEST_F(NodeCheck, HeadsAreNeededOnlyWithoutNativeMultipath) {
    module("nvme_mpath_ext").file.reset();
    EXPECT_THAT(findings(Role::host), IsEmpty());
    module("nvme_core").parameters["multipath"] = "0";
    EXPECT_THAT(findings(Role::host), ElementsAre("nvme-mpath-ext failed", "multipath failed"));
    EXPECT_THAT(findings(), ElementsAre("nvme-mpath-ext warning"));
    module("nvme_core").parameters.clear();
    load("nvme_core");  // built without multipath
    EXPECT_THAT(findings(), ElementsAre("nvme-mpath-ext warning"));
    module("nvme_mpath_ext").file = {.version = version_};
    EXPECT_THAT(findings(Role::host), IsEmpty());
}

TEST_F(NodeCheck, Ports) {
    facts_.foreign_listeners = {{"127.0.0.1", 4420}, {"0.0.0.0", 22}, {"::", 9100}, {"::", 30000}};
    EXPECT_THAT(findings(), IsEmpty());
    EXPECT_THAT(text_, HasSubstr("skip 9100:"));
    portal_.address = "";
    EXPECT_THAT(findings(), ElementsAre("ports warning"));
    portal_.address = "192.0.2.11";
    EXPECT_THAT(findings(), ElementsAre("ports failed"));
}

TEST_F(NodeCheck, ToolsClockAndNqn) {
    facts_.has_thin_tools = facts_.is_clock_synchronized = false;
    facts_.host_nqn.clear();
    EXPECT_THAT(findings(), ElementsAre("thin-tools warning", "clock warning"));
    EXPECT_THAT(findings(Role::host), ElementsAre("host-nqn failed"));
}

TEST_F(NodeCheck, ManualListsEveryCheck) {
    module("nvme_core").parameters["multipath"] = "N";
    std::set<std::string> names;
    for (const Role role : {Role::node, Role::host}) {
        for (const Finding& one : evaluate(role, facts_, {portal_}))
            names.insert(one.check);
    }
    EXPECT_EQ(matches_in("Documentation/admin-guide/node-check.md", R"(\n\| `([a-z-]+)`)"), names);
}

TEST(ParseListeners, TakesOnlyListeningSockets) {
    EXPECT_THAT(parse_listeners("  sl  local_address rem_address   st\n"
                                "   0: 0A0200C0:1144 00000000:0000 0A 0\n"
                                "   1: 0A0200C0:1145 0B0200C0:9C40 01 0\n"
                                "   2: B80D0120000000000000000010000000:238C 0:0000 0A 0\n"),
                ElementsAre(Endpoint{"192.0.2.10", 4420}, Endpoint{"2001:db8::10", 9100}));
}

}  // namespace
}  // namespace dnvme::preflight
