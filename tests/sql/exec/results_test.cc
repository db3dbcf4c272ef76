// The results of a batch are bounded, whatever each request returns: the executor ends the batch
// once it holds more than one request may return.
#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::size_t kRequests = 40;
constexpr char kReturning[] = "UPDATE t SET a=a+1 RETURNING zeroblob(30000)";

// Of blobs, of which there are no others.
std::size_t bytes_of(const std::vector<CommandResult>& results) {
  std::size_t bytes = 0;
  for (const CommandResult& result : results)
    for (const StatementResult& statement : result.statements)
      if (const auto* rows = std::get_if<Rows>(&statement.outcome))
        for (const Cell& cell : rows->cells) bytes += std::get<Bytes>(cell).value.size();
  return bytes;
}

class Results : public testing::Test {
 protected:
  Results() { rig.run({"CREATE TABLE t(a)", "INSERT INTO t VALUES(0)"}); }
  Rig rig{{.limits = {.result_bytes_max = 100'000}}};
};

TEST_F(Results, of_one_batch_are_no_more_than_of_two_requests) {
  const std::vector<std::string> commands(kRequests, command({kReturning}));
  std::size_t done = 0;
  int batches = 0;
  while (done < commands.size()) {
    const auto results = rig.writer->write_batch(std::span(commands).subspan(done));
    ASSERT_TRUE(results);
    ASSERT_FALSE(results->empty());
    EXPECT_LE(bytes_of(*results), 200'000U);
    done += results->size();
    EXPECT_EQ(rig.query({"SELECT a FROM t"}), "a [] " + std::to_string(done));
    ++batches;
  }
  EXPECT_GT(batches, 5);
  EXPECT_LT(batches, 20);
}

TEST_F(Results, of_requests_that_run_alone_are_bounded_too) {
  const std::vector<std::string> commands(kRequests,
                                          command({kReturning}, {.timeout = seconds(1)}));
  const auto results = rig.writer->write_batch(commands);
  ASSERT_TRUE(results);
  EXPECT_LT(results->size(), 10U);
  EXPECT_LE(bytes_of(*results), 200'000U);
}

TEST_F(Results, that_are_too_large_undo_their_statement_only) {
  constexpr char kTooLarge[] = "UPDATE t SET a=a+100 RETURNING zeroblob(200000)";
  constexpr char kAdd[] = "UPDATE t SET a=a+1";
  EXPECT_EQ(rig.batch({command({kAdd}), command({kAdd, kTooLarge, kAdd}),
                       command({kAdd, kTooLarge}, {.transaction = true}),
                       command({"BEGIN", kAdd, kTooLarge, "COMMIT"})}),
            (std::vector<std::string>{"(1,1)", "(1,1); ?!result too large; (1,1)",
                                      "(1,1); ?!result too large",
                                      "(1,0); (1,1); ?!result too large; (1,1)"}));
  EXPECT_EQ(rig.query({"SELECT a FROM t"}), "a [] 4");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
