// The settings that backups and the archive carry: their formats, and which record a restore takes.
#include "node/common/carried_settings.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "api/backup/backup_download.h"
#include "api/backup/backup_names.h"
#include "node/archive/settings_record.h"
#include "restore/archive/archived_settings.h"
#include "sim/machine/disk/disk.h"
#include "sim/machine/store/memory_store.h"
#include "sql/backup/origin.h"

namespace lockstep::node {
namespace THIS_FILE {

const std::string kCluster = "0123456789abcdef0123456789abcdef";
const std::string kFirstHistory = kCluster + "-00000001";
const std::string kSecondHistory = kCluster + "-00000002";
const ClusterSettings kGolden{.stream_foreign_keys = true, .check_vectors = true};

std::string golden_line(const std::string& name) {
  std::string line;
  std::getline(std::ifstream(LOCKSTEP_TEST_DATA "/settings/" + name), line);
  return line;
}

TEST(CarriedSettings, the_golden_record_is_read_and_written_alike) {
  const SettingsRecord record{kFirstHistory, {2}, 7, CarriedSettings::of(kGolden).bits()};
  const std::string name = golden_line("archive-record");
  EXPECT_EQ(to_string(record), name);
  EXPECT_EQ(parse_settings_record(name), record);
  EXPECT_FALSE(parse_object_name(name));
  EXPECT_FALSE(parse_settings_record(name + ".tmp"));
  for (std::size_t size = 0; size < name.size(); ++size)
    EXPECT_FALSE(parse_settings_record(name.substr(0, size))) << size;
}

TEST(CarriedSettings, the_golden_label_is_read_and_written_alike) {
  const api::BackupLabel label{
      .state = {.id = "id", .foreign_keys = true, .settings = CarriedSettings::of(kGolden)},
      .cluster = kCluster,
      .writer = 7,
      .term = {2},
      .index = {3},
      .time = {4000}};
  const std::string text = golden_line("backup-label");
  EXPECT_EQ(api::encode_label(label).cluster, text);
  EXPECT_EQ(api::decode_label({.id = "id", .cluster = text}), label);
  EXPECT_EQ(api::decode_label({.id = "id", .cluster = text + ".later"}), label);
}

TEST(CarriedSettings, a_label_of_an_earlier_release_has_none) {
  for (const std::string end : {"", ".1", ".1.", ".0.x", ".0.5x"}) {
    const auto label = api::decode_label({.id = "id", .cluster = kCluster + ".7.2.3.4000.1" + end});
    EXPECT_EQ(label.cluster, kCluster);
    EXPECT_FALSE(label.state.settings) << end;
  }
}

TEST(CarriedSettings, each_bit_keeps_its_meaning_and_unknown_ones_are_ignored) {
  EXPECT_EQ(CarriedSettings::from_bits(1).names(), "stream_foreign_keys");
  EXPECT_EQ(CarriedSettings::from_bits(2).names(), "concurrent_transactions");
  EXPECT_EQ(CarriedSettings::from_bits(4).names(), "check_vectors");
  EXPECT_EQ(CarriedSettings::from_bits(1U << 30U).names(), "none");
}

TEST(CarriedSettings, a_change_also_turns_settings_off) {
  const SettingsChange change = CarriedSettings::from_bits(3).change_from(kGolden);
  EXPECT_EQ(change.stream_foreign_keys, std::nullopt);
  EXPECT_EQ(change.concurrent_transactions, true);
  EXPECT_EQ(change.check_vectors, false);
}

class StringScratch final : public env::ScratchFile {
 public:
  Status append(std::string_view bytes) override {
    bytes_ += bytes;
    return {};
  }
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t bytes) const override {
    return bytes_.substr(offset, bytes);
  }
  void clear() override { bytes_.clear(); }
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }

 private:
  std::string bytes_;
};

constexpr ClusterId kSource{.high = 1, .low = 2};

// The download of "db" gives a file of kSource, and its label then names the cluster `labelled`.
class LabelledBackup final : public env::ObjectStore {
 public:
  explicit LabelledBackup(ClusterId labelled) : labelled_(labelled) {}

  Status get(const std::string& /*key*/, const env::ObjectSink& sink) override {
    std::string file = "SQLite format 3";
    file.resize(100);
    sql::write_origin(file, {.cluster = kSource});
    return sink(file);
  }
  Result<env::ObjectInfo> stat(const std::string& key) override {
    if (key != "db") return fail(Errc::not_found, key);
    const api::BackupLabel label{.state = {.id = "id", .settings = CarriedSettings::all_on()},
                                 .cluster = to_string(labelled_)};
    return env::ObjectInfo{.label = api::encode_label(label)};
  }
  Status put_stream(const std::string& key, const env::ObjectSource& /*source*/,
                    const env::PutOptions& /*options*/) override {
    return fail(Errc::refused, key);
  }
  Status list(const std::string& prefix, const std::string& /*after*/,
              const env::KeyVisitor& /*visit*/) override {
    return fail(Errc::refused, prefix);
  }
  Status remove(const std::string& key) override { return fail(Errc::refused, key); }
  [[nodiscard]] std::string describe(const std::string& key) const override { return key; }

 private:
  const ClusterId labelled_;
};

TEST(CarriedSettings, a_backup_that_another_cluster_has_replaced_does_not_get_its_settings) {
  for (const ClusterId labelled : {kSource, ClusterId{.high = 3, .low = 4}}) {
    LabelledBackup store(labelled);
    sim::SimDisk disk{Rng(1)};
    api::TransferProgress progress;
    const auto fetched = api::fetch_backup(store, {.key = "db"}, std::make_shared<StringScratch>(),
                                           disk, {}, progress);
    EXPECT_EQ(fetched.value().settings.has_value(), labelled == kSource);
  }
}

class SettingsInArchive : public testing::Test {
 protected:
  void add(const std::string& history, ObjectKind kind, std::uint64_t first, std::uint64_t last,
           std::uint64_t writer) {
    names_.push_back(to_string(ObjectName{history, kind, {first}, {last}, 0, {}, writer}));
  }
  // Adds a log object and its record, whose key it returns.
  std::string add_recorded(const std::string& history, std::uint64_t first, std::uint64_t last,
                           std::uint64_t bits) {
    add(history, ObjectKind::log, first, last, ++writers_);
    std::string key = "a/" + to_string(SettingsRecord{history, {first}, writers_, bits});
    store_.objects[key] = "";
    return key;
  }
  // Returns the bits, with a question mark if there is a warning.
  std::string at(std::uint64_t index, const std::string& history = kFirstHistory) {
    const auto found = restore::find_archived_settings({.store = store_, .prefix = "a/"},
                                                       read_catalog(names_), history, {index})
                           .value();
    return (found.settings ? std::to_string(found.settings->bits()) : "unknown") +
           (found.warning.empty() ? "" : "?");
  }

  sim::MemoryStore store_;
  std::vector<std::string> names_;
  std::uint64_t writers_ = 100;
};

TEST_F(SettingsInArchive, entries_of_an_earlier_release_get_the_last_record_and_a_warning) {
  add(kFirstHistory, ObjectKind::log, 1, 3, 1);
  add_recorded(kFirstHistory, 4, 5, 1);
  add_recorded(kFirstHistory, 6, 7, 3);
  add(kFirstHistory, ObjectKind::log, 8, 9, 2);
  add_recorded(kFirstHistory, 10, 11, 0);
  add(kSecondHistory, ObjectKind::base, 20, 20, 3);
  EXPECT_EQ(at(3), "unknown");
  EXPECT_EQ(at(5), "1");
  EXPECT_EQ(at(6), "3");
  EXPECT_EQ(at(9), "3?");
  EXPECT_EQ(at(10), "0");
  EXPECT_EQ(at(20, kSecondHistory), "0?");
}

TEST_F(SettingsInArchive, a_record_that_a_listing_lacks_is_searched_again) {
  add_recorded(kFirstHistory, 1, 2, 1);
  store_.unlisted[add_recorded(kFirstHistory, 3, 4, 2)] = 3;
  EXPECT_EQ(at(4), "2");
}

TEST_F(SettingsInArchive, another_history_counts_only_where_the_restored_one_lacks_the_entry) {
  add_recorded(kFirstHistory, 1, 9, 1);
  add_recorded(kSecondHistory, 3, 5, 2);
  EXPECT_EQ(at(4), "1");
  EXPECT_EQ(at(4, kSecondHistory), "2");
  EXPECT_EQ(at(9, kSecondHistory), "1");
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
