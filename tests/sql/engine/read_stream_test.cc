// Long reads give what they find while they go on.
#include <gtest/gtest.h>

#include "sql/engine/reader.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kRows[] =
    "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c WHERE x<1000) SELECT x, 'row' "
    "FROM c";

// Puts the parts together again, and wants no more after `parts_max`.
class Joiner final : public ResultStream {
 public:
  explicit Joiner(int parts_max = 1'000'000) : left_(parts_max) {}
  void begin() override {
    all_ = {};
    goes_on_ = false;
    ++begun_;
  }
  bool take(const CommandResult& part, bool goes_on, bool may_send) override {
    add(part);
    goes_on_ = goes_on;
    may_send_ = may_send_ || may_send;
    return --left_ > 0;
  }
  [[nodiscard]] std::uint64_t kept_bytes() const override { return kept_; }
  void end() override {}

  void add(const CommandResult& part) {
    for (const StatementResult& each : part.statements) {
      if (!std::exchange(goes_on_, false)) {
        all_.statements.push_back(each);
        continue;
      }
      auto& rows = std::get<Rows>(all_.statements.back().outcome).cells;
      const auto& more = std::get<Rows>(each.outcome).cells;
      rows.insert(rows.end(), more.begin(), more.end());
    }
  }

  CommandResult all_;
  std::uint64_t kept_ = 0;
  int begun_ = 0;
  int left_;
  bool goes_on_ = false;
  bool may_send_ = false;
};

std::string long_query() {
  return command({"SELECT 1", kRows, "SELECT nothing", kRows, "SELECT 2"},
                 {.kind = wire::CommandKind::query});
}

TEST(ReadStream, may_send_once_what_it_has_made_of_few_bytes_is_long) {
  Rig rig({.part_bytes = 100, .whole_bytes = 10'000'000});
  for (const std::uint64_t kept : {9'999'999u, 10'000'000u}) {
    Joiner stream;
    stream.kept_ = kept;
    ASSERT_TRUE(rig.reader->query(long_query(), {.stream = &stream}));
    EXPECT_EQ(stream.may_send_, kept == 10'000'000u);
  }
}

TEST(ReadStream, parts_make_the_same_results) {
  Rig whole;
  const auto expected = whole.reader->query(long_query());
  ASSERT_TRUE(expected);
  for (const std::uint64_t part_bytes : {1u, 100u, 5000u, 1'000'000u}) {
    Rig rig({.part_bytes = part_bytes, .whole_bytes = 10'000});
    Joiner joiner;
    const auto rest = rig.reader->query(long_query(), {.stream = &joiner});
    ASSERT_TRUE(rest);
    joiner.add(*rest);
    EXPECT_EQ(show(joiner.all_), show(*expected)) << part_bytes;
    EXPECT_EQ(joiner.may_send_, part_bytes <= 5000);
  }
}

TEST(ReadStream, a_read_on_trial_ends_before_anything_may_be_sent) {
  Rig rig({.part_bytes = 100, .whole_bytes = 10'000});
  Joiner joiner;
  const auto tried = rig.reader->query(long_query(), {.stream = &joiner, .trial_steps = 1'000'000});
  ASSERT_FALSE(tried);
  EXPECT_EQ(tried.error().code, Errc::not_short);
  EXPECT_FALSE(joiner.may_send_);
}

TEST(ReadStream, a_stream_that_wants_no_more_ends_the_query) {
  Rig rig({.part_bytes = 100, .whole_bytes = 10'000});
  Joiner joiner(3);
  ASSERT_TRUE(rig.reader->query(long_query(), {.stream = &joiner}));
  EXPECT_EQ(joiner.left_, 0);
}

TEST(ReadStream, a_demand_that_ends_ends_the_query) {
  Rig rig;
  Demand demand;
  demand.end();
  const auto answer = rig.reader->query(long_query(), {.demand = &demand});
  ASSERT_TRUE(answer);
  EXPECT_EQ(show(*answer).find("row"), std::string::npos);
}

// The client's slowness is not the query's: only what it computes counts.
TEST(ReadStream, time_that_a_client_takes_does_not_count) {
  Interruption interruption;
  TimePoint now{};
  interruption.begin(milliseconds(100), nullptr);
  const auto pass = [&](Duration time) {
    now += time;
    interruption.tell_time(now);
  };
  pass(milliseconds(10));
  pass(milliseconds(50));
  interruption.wait(true);
  for (int i = 0; i < 100; ++i) pass(milliseconds(10));
  interruption.wait(false);
  pass(milliseconds(40));
  EXPECT_FALSE(interruption.is_late());
  pass(milliseconds(10));
  EXPECT_TRUE(interruption.is_late());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
