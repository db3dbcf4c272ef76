#include "sql/statistics/statistics.h"

#include <gtest/gtest.h>

#include <string>

#include "sql/statistics/writer_account.h"
#include "tests/manual_env.h"

namespace lockstep::sql {
namespace THIS_FILE {

class StatementCosts : public testing::Test {
 protected:
  StatementCosts() { account_.record_in(statistics_); }

  void run(const std::string& sql, const StatementRun& done = {}) {
    SampleBuffer& buffer = *SampleBuffer::in_force();
    buffer.add(buffer.shape_of(sql.c_str(), {}), done);
  }
  template <class Work>
  void job(Duration time, Work work) {
    const SampleBuffer::Scope scope(account_.begin_job(true));
    work();
    clock_.advance(time);
    account_.end_job();
  }
  StatementFigures of(const std::string& text) const {
    for (const auto& [id, entry] : statistics_.entries())
      if (entry.shape->text == text) return entry.figures;
    return {};
  }

  ManualClock clock_;
  LogLines log_;
  StatementStatistics statistics_{clock_, log_, true, seconds(1)};
  WriterAccount account_{clock_};
};

TEST_F(StatementCosts, a_batch_s_time_and_pages_are_divided_by_work) {
  account_.acquire();
  job(milliseconds(8), [&] {
    run("a", {.steps = 50, .writes = true});
    run("b", {.steps = 250, .writes = true});
    run("c", {.steps = 350, .scan_steps = 9});
  });
  account_.add_pages(4);
  account_.release();
  EXPECT_EQ(of("a").writer_time, milliseconds(1));
  EXPECT_EQ(of("b").time, milliseconds(3));
  EXPECT_EQ(of("a").pages(), 1U);
  EXPECT_EQ(of("b").pages(), 3U);
  EXPECT_EQ(of("c").pages(), 0U);
  EXPECT_EQ(of("c").full_scans, 1U);
  EXPECT_TRUE(log_.all.empty());
}

TEST_F(StatementCosts, idle_time_goes_to_the_statement_before_it_and_is_logged) {
  account_.acquire();
  job(milliseconds(2), [&] {
    run("a 1");
    run("b");
    run("a 2");
  });
  clock_.advance(seconds(3));
  job(milliseconds(1), [&] { run("COMMIT"); });
  account_.release();
  EXPECT_EQ(of("a ?").idle_time, seconds(3));
  EXPECT_EQ(of("a ?").writer_time + of("b").writer_time, seconds(3) + milliseconds(2));
  EXPECT_EQ(of("COMMIT").writer_time, milliseconds(1));
  EXPECT_EQ(log_.all.size(), 1U);
  EXPECT_EQ(log_.count("idle 3s, rows 0, full scans 0, scan steps 0, pages 0, conflicts 0: a ?"),
            1);
}

TEST_F(StatementCosts, undone_and_repeated_runs_take_time_but_are_no_calls) {
  account_.acquire();
  job(milliseconds(4), [&] {
    for (const std::size_t request : {0U, 1U, 1U}) {
      SampleBuffer::resume_at(request);
      run("a");
    }
    const SampleBuffer::RepeatScope repeats;
    run("a");
  });
  account_.release();
  EXPECT_EQ(of("a").calls, 2U);
  EXPECT_EQ(of("a").time, milliseconds(4));
}

TEST_F(StatementCosts, a_flood_of_statements_evicts_neither_a_costly_nor_a_frequent_one) {
  const auto call = [&](const std::string& sql, Duration time) {
    account_.acquire();
    job(time, [&] { run(sql); });
    account_.release();
  };
  call("costly", milliseconds(500));
  for (int i = 0; i < 3000; ++i) {
    call("s" + std::to_string(i), milliseconds(1));
    if (i % 100 == 0) call("frequent", microseconds(1));
    ASSERT_LE(statistics_.entries().size(), 1000U);
  }
  EXPECT_EQ(of("costly").calls, 1U);
  EXPECT_EQ(of("frequent").calls, 30U);
  EXPECT_EQ(statistics_.entries().size() + statistics_.evicted(), 3002U);
}

TEST_F(StatementCosts, a_job_has_a_bounded_number_of_samples) {
  SampleBuffer buffer;
  const SampleBuffer::Scope scope(&buffer);
  for (std::size_t i = 0; i < SampleBuffer::kSamplesMax + 5; ++i) run("s" + std::to_string(i));
  EXPECT_EQ(buffer.samples().size(), SampleBuffer::kSamplesMax + 1);
  statistics_.add_reads(buffer, milliseconds(1));
  EXPECT_EQ(of("(other statements)").calls, 5U);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
