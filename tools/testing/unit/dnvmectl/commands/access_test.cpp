// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <filesystem>

#include <gmock/gmock.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <unistd.h>

#include "base/whole_file.h"
#include "client/context_file.h"
#include "dnvme/v1/access.grpc.pb.h"
#include "fake_daemon.h"

namespace dnvme::ctl {
namespace {

using testing::HasSubstr;
using testing::Not;

/// Counts the credentials that it issues and revokes.
class FakeAccess final : public v1::Access::Service {
  public:
    grpc::Status CreateCredential(grpc::ServerContext* /*context*/,
                                  const v1::CreateCredentialRequest* request,
                                  v1::IssuedCredential* answer) override {
        ++issued;
        answer->mutable_credential()->set_name(request->name());
        answer->mutable_context()->set_private_key("SECRET");
        if (!rival_file.empty()) {
            EXPECT_TRUE(write_whole(rival_file, "rival", IfThere::refuse));
        }
        return grpc::Status::OK;
    }
    grpc::Status RevokeCredential(grpc::ServerContext* /*context*/,
                                  const v1::RevokeCredentialRequest* /*request*/,
                                  v1::Credential* /*answer*/) override {
        ++revoked;
        return grpc::Status::OK;
    }

    std::atomic<int> issued = 0;
    std::atomic<int> revoked = 0;
    /// A file that appears while the credential is being issued.
    std::string rival_file;
};

class CredentialCreate : public testing::Test {
  protected:
    void SetUp() override {
        std::filesystem::create_directory(directory_);
        grpc::ServerBuilder builder;
        builder.AddListeningPort("unix:" + directory_ + "/s", grpc::InsecureServerCredentials());
        server_ = builder.RegisterService(&access_).BuildAndStart();
    }
    void TearDown() override {
        server_.reset();
        std::filesystem::remove_all(directory_);
    }
    [[nodiscard]] Ran create(const std::string& file) const {
        return run({"--socket", directory_ + "/s", "-o", "json", "credential", "create", "c",
                    "--role", "admin", "--file", file});
    }

    const std::string directory_ = testing::TempDir() + "access-" + std::to_string(getpid());
    const std::string file_ = directory_ + "/c.json";
    FakeAccess access_;
    std::unique_ptr<grpc::Server> server_;
};

TEST_F(CredentialCreate, WritesTheKeyOnlyToAPrivateFile) {
    const Ran ran = create(file_);
    ASSERT_EQ(ran.exit_code, 0) << ran.err;
    EXPECT_THAT(ran.out + ran.err, Not(HasSubstr("SECRET")));
    EXPECT_THAT(read_whole(file_).value(), HasSubstr("private_key"));
    EXPECT_EQ(api::read_context(file_).value().private_key(), "SECRET");
    using std::filesystem::perms;
    EXPECT_EQ(std::filesystem::status(file_).permissions(), perms::owner_read | perms::owner_write);
}

TEST_F(CredentialCreate, IssuesNothingIfTheFileCannotBeCreated) {
    ASSERT_TRUE(write_whole(file_, "old", IfThere::refuse));
    EXPECT_THAT(create(file_).err, HasSubstr("already exists"));
    EXPECT_THAT(create(directory_ + "/missing/c.json").err, HasSubstr("cannot create"));
    EXPECT_EQ(access_.issued.load(), 0);
}

TEST_F(CredentialCreate, RevokesIfTheWriteFails) {
    access_.rival_file = file_;
    EXPECT_THAT(create(file_).err, HasSubstr("the credential was revoked"));
    EXPECT_EQ(access_.revoked.load(), 1);
    EXPECT_EQ(read_whole(file_).value(), "rival");
}

}  // namespace
}  // namespace dnvme::ctl
