#include "sim/features/sql/replayed_reads.h"

#include <gtest/gtest.h>

#include "api/json/json_request.h"
#include "sim/clients/any_request.h"
#include "sim/oracles/differential.h"
#include "tests/sim/support/lone_leader.h"

namespace lockstep::sim {
namespace THIS_FILE {

// Of a read that asks twice for the only buyer, whose id is the index of the newest entry.
bool passes(const std::string& one, const std::string& two, bool transaction = false) {
  AnyRequest asked;
  asked.request.target = transaction ? "/db/query?level=none&transaction" : "/db/query";
  asked.request.body = R"(["SELECT * FROM buyer ORDER BY id","SELECT * FROM buyer ORDER BY id"])";
  const std::string body = R"({"results":[)" + one + "," + two + "]}";
  Violations violations;
  LoneLeader leader({});
  Differential both(violations, {}, {});
  ReplayedReads reads(violations, {}, {{{asked, body}, LogIndex{2}, LogIndex{3}}});
  for (std::uint64_t index = 1; index <= 4; ++index) {
    const char* const text = index == 1 ? "CREATE TABLE buyer(id INT); INSERT INTO buyer VALUES(1)"
                                        : "UPDATE buyer SET id = id + 1";
    std::string command = api::single_statement(text, {});
    wire::stamp_command(command, {.now = {}, .seed = {index, ~index}});
    const ExecutedWrite write = leader.execute(command);
    leader.report(write, both);
    reads.judge_after(LogIndex{index}, {&write, 1}, both.plain());
  }
  return !violations.any();
}

std::string at(int index, const std::string& column = "id") {
  return R"({"columns":[")" + column + R"("],"types":["int"],"values":[[)" + std::to_string(index) +
         "]]}";
}

TEST(ReplayedReads, a_read_is_of_its_stretch_of_the_log) {
  EXPECT_TRUE(passes(at(2), at(3)));
  EXPECT_FALSE(passes(at(1), at(2)));
  EXPECT_FALSE(passes(at(3), at(4)));
  EXPECT_FALSE(passes(at(3), at(2)));
}

TEST(ReplayedReads, a_transaction_is_of_one_index) {
  EXPECT_TRUE(passes(at(3), at(3), true));
  EXPECT_FALSE(passes(at(2), at(3), true));
}

TEST(ReplayedReads, a_wrong_column_is_seen) {
  EXPECT_FALSE(passes(at(2), at(2, "name")));
}

TEST(ReplayedReads, a_short_read_does_not_time_out) {
  EXPECT_FALSE(passes(at(2), R"({"error":"query timeout"})"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
