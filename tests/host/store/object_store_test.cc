// Listing, removal and part boundaries. tests/e2e/backup tests uploads and downloads with real
// nodes.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <filesystem>
#include <fstream>
#include <utility>

#include "api/json/json_object.h"
#include "host/config/json_settings.h"
#include "host/store/remote_requests.h"
#include "host/store/store_config.h"
#include "tests/host/support/world.h"
#include "tests/small_server.h"

namespace lockstep::host {
namespace THIS_FILE {

std::unique_ptr<RealStore> store_of(std::string_view type, const api::JsonObject& sub) {
  const auto json = api::JsonObject().text("type", type).raw("sub", sub.print()).print();
  return open_object_store(JsonSettings::parse(json).value(), StoreAccess::write).value().store;
}

std::string listing(RealStore& store, const std::string& prefix, const std::string& after = "") {
  std::string text;
  const Status listed = store.list(prefix, after, [&](std::string_view key) {
    text += fmt::format("{} ", key);
    return true;
  });
  return listed ? text : listed.error().text;
}

std::string url_of(SmallServer& server) {
  return fmt::format("http://127.0.0.1:{}", server.address().port);
}

TEST(FileStore, lists_by_prefix_and_removes) {
  const TemporaryFolder folder;
  const auto store =
      store_of("file", api::JsonObject().text("dir", folder.path()).text("name", "n"));
  for (const char* key : {"a/log/2", "a/log/1", "a/base", "b"}) ASSERT_TRUE(store->put(key, key));
  EXPECT_EQ(listing(*store, ""), "a/base a/log/1 a/log/2 b ");
  EXPECT_TRUE(store->remove("a/log/1"));
  EXPECT_TRUE(store->remove("a/log/1"));
  EXPECT_EQ(listing(*store, "a/l"), "a/log/2 ");
  EXPECT_EQ(listing(*store, "c/"), "");
  EXPECT_EQ(store->put("../outside", "").error().code, Errc::invalid);
  store->cancel();
  EXPECT_EQ(store->put("b", "").error().code, Errc::cancelled);
}

TEST(FileStore, failed_upload_keeps_the_old_object_and_its_id) {
  const TemporaryFolder folder;
  const auto store =
      store_of("file", api::JsonObject().text("dir", folder.path()).text("name", "n"));
  std::string_view old = "old";
  ASSERT_TRUE(
      store->put_stream("n", [&] { return std::exchange(old, {}); }, {.label = {"1", "c"}}));
  bool is_first = true;
  const auto failing = [&]() -> Result<std::string_view> {
    if (std::exchange(is_first, false)) return "longer";
    return fail(Errc::io, "broken");
  };
  EXPECT_FALSE(store->put_stream("n", failing, {.label = {"2", "c"}}));
  EXPECT_EQ(listing(*store, "n"), "n ");
  EXPECT_EQ(store->stat("n")->label.id, "1");
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(folder.path()), {}), 2);
  ASSERT_TRUE(store->remove("n"));
  EXPECT_EQ(store->stat("n").error().code, Errc::not_found);
}

TEST(FileStore, listing_is_in_byte_order_and_starts_after_a_key) {
  const TemporaryFolder folder;
  const auto store =
      store_of("file", api::JsonObject().text("dir", folder.path()).text("name", "n"));
  for (const char* key : {"a/2", "a/1", "a-b", "a0", "b/c/d"}) ASSERT_TRUE(store->put(key, ""));
  EXPECT_EQ(listing(*store, ""), "a-b a/1 a/2 a0 b/c/d ");
  EXPECT_EQ(listing(*store, "", "a/1"), "a/2 a0 b/c/d ");
  EXPECT_EQ(listing(*store, "a", "a/~"), "a0 ");
}

TEST(FileStore, label_belongs_to_one_file_and_not_to_its_replacement) {
  const TemporaryFolder folder;
  const auto store =
      store_of("file", api::JsonObject().text("dir", folder.path()).text("name", "n"));
  const auto put = [&](const std::string& key, const env::PutOptions& options) {
    std::string_view bytes = "bytes";
    return store->put_stream(key, [&] { return std::exchange(bytes, {}); }, options);
  };
  ASSERT_TRUE(put("shop", {.label = {"1", "first"}}));
  ASSERT_TRUE(put("blog", {.label = {"2", "second"}}));
  EXPECT_EQ(put("shop", {.label = {"3", "third"}, .only_if_absent = true}).error().code,
            Errc::exists);
  EXPECT_EQ(store->stat("shop")->label, (env::ObjectLabel{"1", "first"}));
  EXPECT_EQ(store->stat("blog")->label, (env::ObjectLabel{"2", "second"}));
  std::ofstream(folder.path() + "/blog") << "copied by hand";
  EXPECT_EQ(store->stat("blog")->label, env::ObjectLabel{});
  std::ofstream(folder.path() + "/METADATA.json") << R"({"id":"7","name":"/elsewhere/shop"})";
  EXPECT_EQ(store->stat("shop")->label, (env::ObjectLabel{"7", ""}));
}

TEST(PartReader, full_last_part_is_known_to_be_last) {
  std::string_view all = "abcdef";
  const env::ObjectSource source = [&] { return std::exchange(all, {}); };
  PartReader parts(source);
  EXPECT_EQ(parts.next(3), "abc");
  EXPECT_FALSE(parts.is_last());
  EXPECT_EQ(parts.next(3), "def");
  EXPECT_TRUE(parts.is_last());
}

TEST(S3Store, follows_the_pages_of_a_listing) {
  SmallServer server([](auto& asked) {
    if (asked.line().starts_with("DELETE")) return SmallServer::answer(404, "");
    return SmallServer::answer(
        200, asked.line().contains("/b/?continuation-token=x%2By&list-type=2&prefix=p%2F")
                 ? "<ListBucketResult><Contents><Key>p/2</Key><Size>5</Size></Contents>"
                   "</ListBucketResult>"
                 : "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>x+y"
                   "</NextContinuationToken><Contents><Key>p/&amp;</Key><Size>4</Size></Contents>"
                   "</ListBucketResult>");
  });
  api::JsonObject sub;
  sub.text("endpoint", url_of(server)).text("bucket", "b").text("path", "p");
  const auto store = store_of("s3", sub.text("access_key_id", "i").text("secret_access_key", "s"));
  EXPECT_EQ(listing(*store, "p/"), "p/& p/2 ");
  EXPECT_TRUE(store->remove("p/3"));
  EXPECT_EQ(server.asked().back().line(), "DELETE /b/p/3 HTTP/1.1");
}

std::unique_ptr<RealStore> s3_store_of(SmallServer& server) {
  api::JsonObject sub;
  sub.text("endpoint", url_of(server)).text("bucket", "b").text("path", "p");
  return store_of("s3", sub.text("access_key_id", "AKIA1").text("secret_access_key", "hush"));
}

std::string s3_page(const std::string& key) {
  return SmallServer::answer(
      200, fmt::format("<ListBucketResult>{}</ListBucketResult>",
                       key.empty() ? "" : "<Contents><Key>" + key + "</Key></Contents>"));
}

TEST(S3Store, lists_a_path_with_a_leading_slash_whether_or_not_the_server_drops_it) {
  for (const bool drops : {true, false}) {
    // A server that keeps the slash has an unrelated object without it.
    SmallServer server([drops](auto& asked) {
      if (asked.line().starts_with("HEAD")) return SmallServer::answer(drops ? 200 : 404, "");
      return s3_page(asked.line().contains("prefix=p%2F") ? "p/1" : "");
    });
    EXPECT_EQ(listing(*s3_store_of(server), "/p/"), drops ? "/p/1 " : "");
  }
}

TEST(S3Store, denied_read_names_the_missing_permission) {
  const auto stat_with = [](const std::string& listed) {
    SmallServer server([listed](auto& asked) {
      return asked.line().starts_with("HEAD") ? SmallServer::answer(403, "") : listed;
    });
    return s3_store_of(server)->stat("p").error();
  };
  EXPECT_EQ(stat_with(s3_page("p.old")).code, Errc::not_found);
  const Error unreadable = stat_with(s3_page("p"));
  EXPECT_EQ(unreadable.code, Errc::refused);
  EXPECT_TRUE(unreadable.text.ends_with("s3:GetObject")) << unreadable.text;
  const Error unknown = stat_with(SmallServer::answer(403, "<Code>AccessDenied</Code>"));
  EXPECT_EQ(unknown.code, Errc::refused);
  EXPECT_TRUE(unknown.text.ends_with("s3:ListBucket")) << unknown.text;
  EXPECT_EQ(stat_with(SmallServer::answer(403, "<Code>InvalidAccessKeyId</Code>")).code, Errc::io);
}

TEST(S3Store, upload_has_a_checksum_and_its_error_explains_without_secrets) {
  SmallServer server([](auto&) {
    return SmallServer::answer(
        403, "<Code>RequestTimeTooSkewed</Code><Message>AKIA1 is late\x1b</Message>");
  });
  const std::string error = s3_store_of(server)->put("p", "abc").error().text;
  EXPECT_TRUE(error.ends_with(
      "403 RequestTimeTooSkewed (... is late%1B); correct the clock of this machine"))
      << error;
  EXPECT_TRUE(server.asked().back().head.contains("content-md5: kAFQmDzST7DWlj99KOF/cg=="));
}

TEST(S3Store, condition_is_dropped_only_if_the_server_does_not_implement_it) {
  for (const int status : {412, 501}) {
    SmallServer server([status](auto& asked) {
      return SmallServer::answer(asked.head.contains("if-none-match: *") ? status : 200, "");
    });
    const Status put = s3_store_of(server)->put_stream("p", [] { return std::string_view(); },
                                                       {.only_if_absent = true});
    EXPECT_EQ(put.has_value(), status == 501);
    EXPECT_TRUE(put || put.error().code == Errc::exists);
  }
}

TEST(S3Store, condition_is_dropped_after_status_400_only_if_it_is_the_cause) {
  for (const std::string code : {"NotImplemented", "InvalidDigest"}) {
    SmallServer server([code](auto& asked) {
      return asked.head.contains("if-none-match: *")
                 ? SmallServer::answer(400, "<Code>" + code + "</Code>")
                 : SmallServer::answer(200, "");
    });
    const Status put = s3_store_of(server)->put_stream("p", [] { return std::string_view(); },
                                                       {.only_if_absent = true});
    EXPECT_EQ(put.has_value(), code == "NotImplemented");
  }
}

TEST(S3Store, refusal_by_kms_names_the_permissions_on_the_key) {
  SmallServer server([](auto&) {
    return SmallServer::answer(403,
                               "<Code>AccessDenied</Code><Message>User: u is not authorized to "
                               "perform: kms:GenerateDataKey on resource: k</Message>");
  });
  const std::string error = s3_store_of(server)->put("p", "abc").error().text;
  EXPECT_TRUE(error.ends_with("kms:GenerateDataKey or kms:Decrypt on the bucket's KMS key"))
      << error;
  EXPECT_FALSE(error.contains("s3:PutObject")) << error;
}

TEST(S3Store, parts_of_a_very_large_object_are_larger_and_equal) {
  SmallServer server([](auto&) {
    return SmallServer::answer(200, "<UploadId>u</UploadId>CompleteMultipartUploadResult");
  });
  const std::string bytes(std::size_t{25} << 20U, 'x');
  std::string_view rest = bytes;
  ASSERT_TRUE(s3_store_of(server)->put_stream("p", [&] { return std::exchange(rest, {}); },
                                              {.expected_bytes = std::uint64_t{100} << 30U}));
  std::vector<std::size_t> mebibytes;
  for (const auto& asked : server.asked())
    if (asked.line().starts_with("PUT")) mebibytes.push_back(asked.body.size() >> 20U);
  EXPECT_EQ(mebibytes, (std::vector<std::size_t>{12, 12, 1}));
}

std::string new_rsa_key() {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(EVP_RSA_gen(2048), EVP_PKEY_free);
  const std::unique_ptr<BIO, decltype(&BIO_free)> pem(BIO_new(BIO_s_mem()), BIO_free);
  PEM_write_bio_PrivateKey(pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  std::string text(BIO_ctrl_pending(pem.get()), '\0');
  BIO_read(pem.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

TEST(GcsStore, follows_the_pages_of_a_listing) {
  SmallServer server([](auto& asked) {
    if (asked.line().contains("/token"))
      return SmallServer::answer(200, R"({"access_token":"t","expires_in":3600})");
    if (asked.line().starts_with("DELETE")) return SmallServer::answer(404, "");
    return SmallServer::answer(
        200, asked.line().contains("/b/b/o?prefix=p%2F&pageToken=x%2By")
                 ? R"({"items":[{"name":"p/2","size":"5"}]})"
                 : R"({"nextPageToken":"x+y","items":[{"name":"p/1","size":"4"}]})");
  });
  const TemporaryFolder folder;
  const std::string account = folder.path() + "/account.json";
  std::ofstream(account) << api::JsonObject()
                                .text("client_email", "e")
                                .text("private_key", new_rsa_key())
                                .text("token_uri", url_of(server) + "/token")
                                .print();
  api::JsonObject sub;
  sub.text("endpoint", url_of(server)).text("bucket", "b").text("name", "p");
  const auto store = store_of("gcs", sub.text("credentials_path", account));
  EXPECT_EQ(listing(*store, "p/"), "p/1 p/2 ");
  EXPECT_TRUE(store->remove("p/3"));
  EXPECT_EQ(server.asked().back().line(), "DELETE /storage/v1/b/b/o/p%2F3 HTTP/1.1");
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
