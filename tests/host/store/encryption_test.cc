// Encryption of stored objects, on a directory store.
#include "api/encryption/encryption.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <utility>

#include "api/json/json_object.h"
#include "host/config/json_settings.h"
#include "host/os/small_file.h"
#include "host/store/spool_file.h"
#include "host/store/store_config.h"
#include "tests/host/support/world.h"

namespace lockstep::host {
namespace THIS_FILE {

constexpr std::size_t kAnySize = std::size_t{1} << 30U;
constexpr const char* kOldKey = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
constexpr const char* kNewKey = "q6urq6urq6urq6urq6urq6urq6urq6urq6urq6urq6s=";

class Encryption : public testing::Test {
 protected:
  Encryption() { save("keys", kOldKey); }

  Result<StoreLocation> open(const std::string& encryption) const {
    const std::string sub = api::JsonObject().text("dir", folder_.path()).text("name", "n").print();
    const auto json = api::JsonObject().text("type", "file").raw("sub", sub);
    return open_object_store(
        JsonSettings::parse(api::JsonObject(json).raw("encryption", encryption).print()).value(),
        StoreAccess::write);
  }
  std::unique_ptr<RealStore> plain() const { return open("null").value().store; }
  std::unique_ptr<RealStore> encrypted(bool required = false) const {
    return open(api::JsonObject()
                    .text("key_file", path("keys"))
                    .boolean("required", required)
                    .print())
        .value()
        .store;
  }
  std::string path(const std::string& name) const { return folder_.path() + "/" + name; }
  void save(const std::string& name, const std::string& bytes) const {
    std::ofstream(path(name), std::ios::binary) << bytes;
  }
  std::string stored(const std::string& name) const {
    return read_small_file(path(name), kAnySize).value();
  }

 private:
  TemporaryFolder folder_;
};

TEST_F(Encryption, objects_of_any_size_come_back_and_are_not_stored_in_the_clear) {
  const auto store = encrypted();
  for (const std::size_t size : {0, 1, 56, 65'535, 65'536, 65'537, 131'072, 700'000}) {
    const std::string bytes(size, 's');
    ASSERT_TRUE(store->put("o", bytes));
    EXPECT_EQ(store->get_bytes("o", kAnySize), bytes) << size;
    const std::string first = stored("o");
    EXPECT_FALSE(first.contains("ssssssss"));
    ASSERT_TRUE(store->put("o", bytes));
    EXPECT_NE(stored("o").substr(api::kEncryptionHeaderBytes),
              first.substr(api::kEncryptionHeaderBytes));
  }
}

TEST_F(Encryption, changed_missing_added_and_reordered_bytes_are_detected) {
  constexpr std::size_t kChunk = 65'552;
  const auto store = encrypted();
  ASSERT_TRUE(store->put("o", std::string(2 * 65'536 + 5, 's')));
  const std::string good = stored("o");
  const std::size_t body = api::kEncryptionHeaderBytes;
  std::vector<std::string> damaged{good.substr(0, 20),
                                   good.substr(0, body),
                                   good.substr(0, body + kChunk),
                                   good.substr(0, good.size() - 1),
                                   good + "x",
                                   good.substr(0, body) + good.substr(body + kChunk, kChunk) +
                                       good.substr(body, kChunk) + good.substr(body + 2 * kChunk)};
  for (const std::size_t offset : {std::size_t{9}, std::size_t{20}, body, good.size() - 1})
    damaged.emplace_back(good)[offset] ^= 1;
  for (const std::string& bytes : damaged) {
    save("o", bytes);
    const auto read = store->get_bytes("o", kAnySize);
    ASSERT_FALSE(read) << bytes.size();
    EXPECT_EQ(read.error().code, Errc::corrupt) << read.error().text;
  }
}

TEST_F(Encryption, rotation_needs_no_restart_and_a_missing_key_is_named) {
  const auto store = encrypted();
  std::string_view bytes = "backup";
  ASSERT_TRUE(store->put_stream("backup", [&] { return std::exchange(bytes, {}); },
                                {.label = {"7", "cluster"}}));
  ASSERT_TRUE(store->put("old", "one"));
  EXPECT_EQ(store->stat("backup")->label, (env::ObjectLabel{"7", "cluster"}));
  for (const char* name : {"backup", "old"}) EXPECT_TRUE(store->stat(name)->has_current_key);

  save("keys", std::string(kNewKey) + "\n" + kOldKey + "\n");
  ASSERT_TRUE(store->put("new", "two"));
  EXPECT_EQ(store->get_bytes("old", kAnySize), "one");
  for (const char* name : {"backup", "old"}) EXPECT_FALSE(store->stat(name)->has_current_key);

  save("keys", kNewKey);
  EXPECT_EQ(store->get_bytes("new", kAnySize), "two");
  const Error wrong = store->get_bytes("old", kAnySize).error();
  EXPECT_EQ(wrong.code, Errc::invalid);
  EXPECT_TRUE(wrong.text.contains("which is not in the key file")) << wrong.text;
  const Error missing = plain()->get_bytes("new", kAnySize).error();
  EXPECT_EQ(missing.code, Errc::invalid);
  EXPECT_TRUE(missing.text.contains("has no \"encryption.key_file\"")) << missing.text;

  SpoolFile scratch(path(""));
  ASSERT_TRUE(store->copy("old", "kept", {}, scratch));
  EXPECT_EQ(stored("kept"), stored("old"));
}

TEST_F(Encryption, a_copy_keeps_its_key_id_and_a_lost_key_counts_as_damage) {
  const auto store = encrypted();
  const env::PutOptions labelled{.label = {"7", "cluster"}};
  std::string_view bytes = "backup";
  ASSERT_TRUE(store->put_stream("backup", [&] { return std::exchange(bytes, {}); }, labelled));
  const std::string id = store->key_ids()->held.at(0);
  SpoolFile scratch(path(""));
  ASSERT_TRUE(store->copy("backup", "kept", labelled, scratch));
  EXPECT_EQ(plain()->stat("kept")->key_id, id);
  EXPECT_FALSE(plain()->stat("kept")->can_decrypt);

  save("keys", std::string(kNewKey) + "\n# lost " + id + "\n");
  EXPECT_EQ(store->get_bytes("kept", kAnySize).error().code, Errc::corrupt);
  save("keys", std::string(kNewKey) + "\n# lost " + id + "\n" + kOldKey);
  EXPECT_EQ(store->get_bytes("kept", kAnySize), "backup");
  EXPECT_TRUE(store->key_ids()->lost.empty());
}

TEST_F(Encryption, unencrypted_objects_stay_readable_unless_encryption_is_required) {
  for (const std::string& bytes : {std::string("short"), std::string(100, 'x')}) {
    ASSERT_TRUE(plain()->put("o", bytes));
    EXPECT_EQ(stored("o"), bytes);
    EXPECT_EQ(encrypted()->get_bytes("o", kAnySize), bytes);
    EXPECT_FALSE(encrypted()->stat("o")->has_current_key);
    EXPECT_EQ(encrypted(true)->get_bytes("o", kAnySize).error().code, Errc::invalid);
  }
}

TEST_F(Encryption, golden_file_decrypts) {
  std::filesystem::copy_file(LOCKSTEP_TEST_DATA "/encryption/version-1", path("o"));
  EXPECT_EQ(encrypted(true)->get_bytes("o", kAnySize), "An encrypted object.\n");
}

TEST_F(Encryption, configuration_without_a_usable_key_is_refused_without_quoting_it) {
  EXPECT_TRUE(open("{}").error().text.contains("\"encryption.key_file\" is required"));
  const auto error_with = [this](const std::string& key_file) {
    return open(api::JsonObject().text("key_file", key_file).print()).error().text;
  };
  EXPECT_FALSE(error_with(kOldKey).contains(kOldKey));
  EXPECT_TRUE(error_with(path("absent")).contains("cannot read the key file"));
  save("keys", "# first\nmy passphrase\n");
  EXPECT_TRUE(error_with(path("keys")).contains("line 2 is not a key"));
  EXPECT_FALSE(error_with(path("keys")).contains("passphrase"));
}

TEST(EncryptionKeys, file_from_a_windows_editor_has_the_same_key) {
  const auto keys =
      api::parse_key_file(std::string("\xEF\xBB\xBF# 2026\r\n ") + kOldKey + " \r\n\r\n");
  ASSERT_TRUE(keys);
  ASSERT_EQ(keys->keys.size(), 1U);
  EXPECT_EQ(keys->keys.front().bytes, api::parse_key_file(kOldKey)->keys.front().bytes);
  EXPECT_TRUE(api::parse_key_file("\xFF\xFEx").error().text.contains("UTF-16"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
