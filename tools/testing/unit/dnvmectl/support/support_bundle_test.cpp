// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "dnvme/v1/api.pb.h"
#include "dnvmectl/support/machine.h"
#include "dnvmectl/support/redact.h"
#include "files.h"

namespace dnvme::ctl {
namespace {

/// The secrets have no known format, so only the allow lists keep them out.
TEST(SupportBundle, ReadsOnlyAllowedFiles) {
    const TempDir root;
    const auto put = [&](const std::string& path, const std::string& text) {
        std::filesystem::create_directories(std::filesystem::path(root / path).parent_path());
        write_file(root / path, text);
    };
    const std::string nvmet = "sys/kernel/config/nvmet/";
    for (const std::string& path : std::vector<std::string>{
             nvmet + "hosts/h1/dhchap_key", nvmet + "hosts/h1/dhchap_ctrl_key",
             nvmet + "subsystems/s1/allowed_hosts/h1/dhchap_key",
             "sys/class/nvme/nvme0/dhchap_secret", "sys/class/nvme/nvme0/dhchap_ctrl_secret",
             "sys/class/nvme/nvme0/tls_key", "sys/kernel/config/nvme_mpath_ext/m1/pr_key",
             "var/lib/dnvme/cluster.key", "var/lib/dnvme/cluster/node.key", "proc/cmdline",
             "etc/dnvme/etcd-password", "etc/dnvme/admin.json"}) {
        put(path, "hunter2");
    }
    put("sys/class/nvme/nvme0/state", "live\n");
    put("etc/dnvme/dnvmed.toml",
        "# hunter2\n[store]\nkind = \"etcd\" # hunter2\npassword = \"hunter2\"\nhunter2\n"
        "endpoints = [\"https://root:#/hunter2@192.0.2.1:2379\"]\n[node]\nlease_s = 7\n");
    Bundle bundle;
    add_machine_files(root / ".", bundle);
    for (const auto& [name, text] : bundle.files()) {
        EXPECT_THAT(text, testing::Not(testing::HasSubstr("hunter2"))) << name;
    }
    EXPECT_EQ(bundle.files().at("kernel/nvme.txt"), "/sys/class/nvme/nvme0/state: live\n");
    EXPECT_EQ(bundle.files().at("kernel/nvmet.txt"),
              "/" + nvmet + "subsystems/s1/allowed_hosts/h1/\n");
    EXPECT_EQ(bundle.files().at("machine/dnvmed.toml"),
              "[store]\nkind = \"etcd\"\npassword = <redacted>\n<redacted>\n"
              "endpoints = [\"https://<redacted>@192.0.2.1:2379\"]\n[node]\nlease_s = 7\n");
    EXPECT_THAT(bundle.omitted(), testing::ElementsAre(testing::StartsWith("machine/os-release")));
}

TEST(SupportBundle, RedactsKnownFormats) {
    const std::string key(44, 'A');
    EXPECT_EQ(redact("secret=DHHC-1:00:" + key + ":,next"), "secret=DHHC-1:<redacted>,next");
    EXPECT_EQ(redact("join dnvme1-" + key + " as dnvme1-east"),
              "join dnvme1-<redacted> as dnvme1-east");
    EXPECT_EQ(redact("-----BEGIN PRIVATE KEY-----\nAB\n-----END PRIVATE KEY-----\nnext"),
              "-----BEGIN <redacted>\nnext");
    EXPECT_EQ(redact("-----BEGIN PRIVATE KEY-----\nAB"), "-----BEGIN <redacted>");
}

}  // namespace
}  // namespace dnvme::ctl
