#include "node/stream/step_codec.h"

#include <gtest/gtest.h>

namespace lockstep::node {
namespace THIS_FILE {

Step sample_step() {
  const sql::StreamState state{.foreign_keys = true,
                               .pragmas = {{"query_only", "0"}},
                               .counters = {.last_insert_id = -7, .rows_affected = 2},
                               .total_changes = 9};
  const sql::RecordedStatement recorded{.command = Blob(command_for("INSERT INTO t VALUES(1)")),
                                        .stamp = {{1'700'000'000'000}, {3, UINT64_MAX}},
                                        .digest = 11,
                                        .keys = {{.table = 2, .rowid = INT64_MIN}}};
  return {.owner = 1,
          .stream = 2,
          .number = 4,
          .continues = 3,
          .record = {{.start = state, .begins = true, .statements = {recorded}}},
          .user = "ada",
          .state = state,
          .commands = {Blob(command_for("COMMIT"))},
          .key = {{.key = "k", .digest = 5}}};
}

TEST(StepCodec, a_step_keeps_its_record) {
  const Step step = decode_step(encode_step(sample_step())).value();
  EXPECT_EQ(encode_step(step), encode_step(sample_step()));
  ASSERT_TRUE(step.record && step.record->statements.size() == 1);
  const sql::RecordedStatement& recorded = step.record->statements.front();
  EXPECT_EQ(sql_of(recorded.command), "INSERT INTO t VALUES(1)");
  EXPECT_EQ(recorded.stamp.seed.high, UINT64_MAX);
  EXPECT_EQ(recorded.keys.at(0).rowid, INT64_MIN);
  EXPECT_EQ(step.state.counters.last_insert_id, -7);
  EXPECT_EQ(step.state.pragmas.at("query_only"), "0");
}

TEST(StepCodec, a_reply_keeps_error_codes_and_declared_types) {
  StepReply reply{.details = {{.counters = {.last_insert_id = 4}, .digest = 8}, {}},
                  .is_recorded = true};
  const sql::Columns columns{{.name = "v", .type = "text", .declared = "Text"}};
  reply.results.statements = {{.outcome = sql::Rows{.columns = columns, .cells = {1.5}}},
                              {.outcome = sql::SqlError{.text = "no", .code = 2067}}};
  const StepReply copy = decode_step_reply(encode_step_reply(reply)).value();
  EXPECT_EQ(std::get<sql::Rows>(copy.results.statements.at(0).outcome).columns[0].declared, "Text");
  EXPECT_EQ(std::get<sql::SqlError>(copy.results.statements.at(1).outcome).code, 2067);
  EXPECT_EQ(copy.details.at(0).counters.last_insert_id, 4);
  EXPECT_EQ(copy.details.at(0).digest, 8u);
}

TEST(StepCodec, a_truncated_or_malformed_step_is_refused) {
  const std::string bytes = encode_step(sample_step());
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(decode_step(std::string_view(bytes).substr(0, size))) << size;
  EXPECT_FALSE(decode_step(bytes + '\0'));
  Step step = sample_step();
  step.commands = {Blob("not a command")};
  EXPECT_FALSE(decode_step(encode_step(step)));
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
