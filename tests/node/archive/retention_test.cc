// The archiver's jobs on a store worker: finding the end of a history, inspection and retention.
#include "node/archive/retention.h"

#include <gtest/gtest.h>

#include <map>

#include "base/rng.h"
#include "node/archive/inspection.h"

namespace lockstep::node {
namespace THIS_FILE {

class MapStore final : public env::ObjectStore {
 public:
  Status put_stream(const std::string&, const env::ObjectSource&, const env::PutOptions&) override {
    return fail(Errc::refused, "these jobs do not write");
  }
  Status get(const std::string& key, const env::ObjectSink& sink) override {
    TRY(stat(key));
    return sink(objects.at(key));
  }
  Result<env::ObjectInfo> stat(const std::string& key) override {
    if (!objects.contains(key)) return fail(Errc::not_found, key);
    return env::ObjectInfo{.bytes = objects.at(key).size()};
  }
  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    for (auto each = objects.upper_bound(std::max(prefix, after));
         each != objects.end() && each->first.starts_with(prefix); ++each) {
      ++keys_listed;
      if (!rng.chance(omitted_per_100, 100) && !visit(each->first)) break;
    }
    return {};
  }
  Status remove(const std::string& key) override {
    objects.erase(key);
    return {};
  }
  [[nodiscard]] std::string describe(const std::string& key) const override { return key; }

  std::map<std::string, std::string> objects;
  std::uint64_t keys_listed = 0;
  std::uint64_t omitted_per_100 = 0;
  Rng rng{1};
};

// Entry N is committed at second N.
class ArchiveJobs : public testing::Test {
 protected:
  std::string add(ObjectKind kind, std::uint64_t first, std::uint64_t last, std::uint64_t part = 0,
                  std::uint64_t writer = 7) {
    const std::string name = to_string(ObjectName{.history = history_,
                                                  .kind = kind,
                                                  .first = {first},
                                                  .last = {last},
                                                  .part = part,
                                                  .time = {static_cast<std::int64_t>(last) * 1000},
                                                  .writer = writer});
    store_.objects[name] = kind == ObjectKind::log ? "" : encode_object(name, "body");
    return name;
  }
  // Returns the name of its part.
  std::string add_base(std::uint64_t index) {
    add(ObjectKind::base, index, index, 1);
    return add(ObjectKind::part, index, index);
  }
  void add_logs(std::uint64_t first, std::uint64_t last) {
    for (std::uint64_t index = first; index <= last; ++index) add(ObjectKind::log, index, index);
  }
  RetentionPlan expire(std::int64_t second) {
    RetentionPlan plan = plan_retention(place_, ClusterId{}, history_, {second * 1000}, {}).value();
    for (std::optional<Expiry> rest : plan.expired)
      while (rest) rest = delete_expired(place_, *rest).value();
    return plan;
  }

  MapStore store_;
  const std::string prefix_;
  sql::Demand demand_;
  ArchivePlace place_{store_, prefix_, demand_};
  std::string history_ = to_string(ClusterId{}) + "-00000001";
};

TEST_F(ArchiveJobs, a_settings_record_expires_with_the_last_object_of_its_writer) {
  // The writer of each record is its first index.
  for (const std::uint64_t first : {1U, 2U, 3U, 4U, 5U, 9U})
    store_.objects[to_string(SettingsRecord{history_, {first}, first, 0})] = "";
  add(ObjectKind::log, 5, 8, 0, 2);
  add(ObjectKind::log, 9, 9, 0, 9);
  const auto writers_after = [this](LogIndex kept, std::uint64_t last_writer) {
    EXPECT_TRUE(delete_expired_settings(place_, {history_, kept}, last_writer));
    const auto records = place_.settings_records(history_).value();
    std::string writers;
    for (const SettingsRecord& record : records) writers += std::to_string(record.writer);
    return writers;
  };
  EXPECT_EQ(writers_after({6}, 3), "2359");
  EXPECT_EQ(writers_after({8}, 9), "59");
  EXPECT_EQ(writers_after({UINT64_MAX}, 9), "");
}

TEST_F(ArchiveJobs, the_last_log_object_is_found_from_any_index_without_a_full_listing) {
  add_logs(1, 60'000);
  for (const std::uint64_t near : {0, 1, 30'000, 59'999, 60'400, 61'000, 70'000, 900'000'000}) {
    store_.keys_listed = 0;
    EXPECT_EQ(place_.last_log(history_, {}, {near}).value()->last.value, 60'000U) << near;
    EXPECT_LT(store_.keys_listed, 12'000U) << near;
  }
  EXPECT_EQ(place_.last_log(history_, {}, {5000}, {5000}).value()->last.value, 4999U);
  EXPECT_FALSE(place_.last_log(history_, {60'001}, {70'000}).value());
}

TEST_F(ArchiveJobs, the_quick_searches_see_past_a_long_history) {
  add_logs(1, 3000);
  EXPECT_EQ(place_.last_log_near(history_, {7000}).value()->last.value, 3000U);
  EXPECT_FALSE(place_.last_log_near(history_, {9000}).value());
  const std::string first = std::exchange(history_, to_string(ClusterId{}) + "-a0000000");
  add_base(1);
  EXPECT_EQ(place_.most_histories({}).value(), (std::vector{first, history_}));
  EXPECT_EQ(place_.histories({}).value(), (std::vector{first, history_}));
}

TEST_F(ArchiveJobs, a_hole_in_the_log_is_told_from_an_incomplete_listing) {
  add_logs(1, 300);
  store_.omitted_per_100 = 5;
  EXPECT_FALSE(walk_log(place_, history_, {}, {}).value().missing);
  store_.objects.erase(add(ObjectKind::log, 100, 100));
  EXPECT_EQ(walk_log(place_, history_, {}, {}).value().missing, LogIndex{100});
  const CorruptObjects corrupt{add(ObjectKind::log, 200, 200)};
  EXPECT_EQ(walk_log(place_, history_, {}, corrupt).value().missing, LogIndex{200});
  add(ObjectKind::log, 99, 201);
  EXPECT_FALSE(walk_log(place_, history_, {}, corrupt).value().missing);
}

TEST_F(ArchiveJobs, retention_keeps_exactly_what_restores_the_cutoff) {
  add_base(2500);
  add_base(2600);
  add_logs(2502, 2700);
  add(ObjectKind::log, 2499, 2501);
  const auto needed = store_.objects;
  add_base(1);
  add_logs(2, 2500);
  EXPECT_TRUE(expire(2499).expired.empty());
  EXPECT_EQ(expire(2599).restorable_from, WallTime{2'500'000});
  EXPECT_EQ(store_.objects, needed);
}

TEST_F(ArchiveJobs, a_corrupt_base_makes_nothing_expire) {
  add_base(1);
  add_logs(2, 20);
  const std::string part = add_base(10);
  store_.objects[part].back() ^= 1;
  const RetentionPlan plan = expire(15);
  EXPECT_TRUE(plan.expired.empty());
  EXPECT_EQ(plan.corrupt, CorruptObjects{part});
  EXPECT_EQ(plan.restorable_from, WallTime{1000});
}

TEST_F(ArchiveJobs, an_earlier_history_stays_until_a_later_base_is_before_the_cutoff) {
  const std::string oldest = add_base(1);
  add_logs(2, 10);
  const std::string needed = add_base(5);
  history_.back() = '2';
  add_base(20);
  EXPECT_EQ(expire(19).restorable_from, WallTime{20'000});
  EXPECT_FALSE(store_.objects.contains(oldest));
  EXPECT_TRUE(store_.objects.contains(needed));
  expire(20);
  EXPECT_EQ(store_.objects.size(), 2U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
