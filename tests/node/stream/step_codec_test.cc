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

// A step of cluster version 2 whose members before the commands are those of `blank_step()`.
std::string step_bytes(std::string_view from_commands) {
  constexpr char kHead[] = {1, 2, 4, 3, 0, 0, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};
  return std::string(kHead, sizeof(kHead)).append(from_commands);
}

Step blank_step(Step::Kind kind) {
  return {.owner = 1, .stream = 2, .number = 4, .continues = 3, .kind = kind};
}

void expect_bytes(const Step& step, const std::string& from_commands) {
  EXPECT_EQ(encode_step(step), step_bytes(from_commands));
  const Result<Step> decoded = decode_step(step_bytes(from_commands));
  ASSERT_TRUE(decoded);
  EXPECT_EQ(decoded->kind, step.kind);
}

// After the commands come three flags, the key, the response and the fenced stream.
TEST(StepCodec, each_kind_has_the_bytes_of_cluster_version_2) {
  const std::string command = command_for("SELECT 1");
  const std::string commands = std::string{1, static_cast<char>(command.size())} + command;
  Step step = blank_step(Step::Kind::statements);
  step.commands = {Blob(command)};
  expect_bytes(step, commands + std::string{0, 0, 0, 0, 0, 0});
  step.kind = Step::Kind::describe;
  expect_bytes(step, commands + std::string{1, 0, 0, 0, 0, 0});
  expect_bytes(blank_step(Step::Kind::handover), {0, 0, 0, 0, 0, 0, 0});
  step = blank_step(Step::Kind::lookup);
  step.key = {.key = "k", .digest = 5};
  expect_bytes(step, {0, 0, 0, 0, 1, 1, 'k', 5, 0, 0});
  step.kind = Step::Kind::end_request;
  step.response = "r";
  expect_bytes(step, {0, 0, 0, 0, 1, 1, 'k', 5, 1, 1, 'r', 0});
}

TEST(StepCodec, a_step_that_fits_no_kind_is_refused) {
  const std::string describes_nothing{0, 1, 0, 0, 0, 0, 0};
  EXPECT_FALSE(decode_step(step_bytes(describes_nothing)));
  const std::string response_without_key{0, 0, 0, 0, 0, 1, 1, 'r', 0};
  EXPECT_FALSE(decode_step(step_bytes(response_without_key)));
  Step hands_over_nothing = blank_step(Step::Kind::handover);
  hands_over_nothing.continues = 0;
  EXPECT_FALSE(decode_step(encode_step(hands_over_nothing)));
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

TEST(StepCodec, the_origins_of_all_columns_follow_an_unchanged_reply) {
  StepReply reply;
  reply.results.statements.emplace_back();
  auto& description = reply.details.emplace_back().description.emplace();
  description.columns = sql::Columns{sql::Column{.name = "a"}, sql::Column{.name = "1"}};
  const std::string without_origins = encode_step_reply(reply);
  description.origins = {sql::ColumnOrigin{.database = "d", .column = "c"}, std::nullopt};
  const std::string bytes = encode_step_reply(reply);
  EXPECT_EQ(bytes, (without_origins + std::string{2, 1, 1, 'd', 1, 'c', 0}));
  EXPECT_EQ(encode_step_reply(decode_step_reply(bytes).value()), bytes);
  description.origins.pop_back();
  EXPECT_FALSE(decode_step_reply(encode_step_reply(reply)));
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

TEST(StepCodec, only_statements_with_a_key_can_end_a_request) {
  Step step = blank_step(Step::Kind::statements);
  step.commands = {Blob(command_for("COMMIT"))};
  step.key = {.key = "k", .digest = 5};
  const std::string of_version_2 = encode_step(step);
  EXPECT_FALSE(decode_step(of_version_2).value().ends_request);
  step.ends_request = 2;
  EXPECT_EQ(encode_step(step), (of_version_2 + std::string{1, 2}));
  EXPECT_EQ(decode_step(encode_step(step)).value().ends_request, 2U);
  step.key.reset();
  EXPECT_FALSE(decode_step(encode_step(step)));
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
