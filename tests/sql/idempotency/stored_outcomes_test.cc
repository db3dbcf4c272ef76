// What a stream's request stores with its key.
#include "sql/idempotency/stored_outcomes.h"

#include <gtest/gtest.h>

#include "sql/answer_codec.h"

namespace lockstep::sql {
namespace THIS_FILE {

// The bytes that a lookup of the key would find.
std::string kept(const CommandResult& stored) {
  return stored_bytes_in(decode_answer(encode_answer(stored)).value()).value();
}

ExecutedStatement returning(std::string text) {
  Rows rows{.columns = {Column{.name = "v", .type = "text", .declared = "Text"}}};
  rows.cells.emplace_back(std::move(text));
  return {.outcome = {.result = {.outcome = std::move(rows)}}};
}

TEST(StoredOutcomes, an_insert_has_the_bytes_of_cluster_version_3) {
  const std::vector<ExecutedStatement> executed = {{.outcome = {.counters = {7, 1}}}};
  EXPECT_EQ(kept(outcomes_to_store(2, executed).value()),
            (std::string{0, 2, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0}));
}

TEST(StoredOutcomes, declared_types_and_error_codes_are_kept) {
  const std::vector<ExecutedStatement> executed = {
      returning("a"), {.outcome = {.result = {.outcome = SqlError{.text = "no", .code = 2067}}}}};
  const std::string bytes = kept(outcomes_to_store(1, executed).value());
  const StoredOutcomes stored = decode_outcomes(bytes).value();
  EXPECT_EQ(stored.earlier_statements, 1U);
  ASSERT_EQ(stored.outcomes.size(), 2U);
  EXPECT_EQ(std::get<Rows>(stored.outcomes[0].result.outcome).columns[0].declared, "Text");
  EXPECT_EQ(std::get<SqlError>(stored.outcomes[1].result.outcome).code, 2067);
  EXPECT_FALSE(decode_outcomes(bytes.substr(0, bytes.size() - 1)));
  EXPECT_FALSE(decode_outcomes(bytes + '\0'));
  EXPECT_FALSE(decode_outcomes(bytes.substr(0, 5)));
}

TEST(StoredOutcomes, long_outcomes_are_refused) {
  const std::vector<ExecutedStatement> executed(2, returning(std::string(20'000, 'x')));
  EXPECT_TRUE(outcomes_to_store(0, std::span(executed).first(1)));
  EXPECT_FALSE(outcomes_to_store(0, executed));
}

TEST(StoredOutcomes, a_response_is_not_taken_for_outcomes) {
  const std::string bytes = kept(response_to_store(R"("results":[]})"));
  EXPECT_EQ(bytes, R"("results":[]})");
  EXPECT_FALSE(are_outcomes(bytes));
}

TEST(StoredOutcomes, the_state_of_the_stream_is_kept_beside_the_response) {
  StreamState state{.foreign_keys = false,
                    .pragmas = {{"defer_foreign_keys", "1"}, {"recursive_triggers", "on"}},
                    .counters = {-7, 2},
                    .total_changes = 5};
  const CommandResult stored =
      decode_answer(encode_answer(with_stream_state(response_to_store("r"), state))).value();
  EXPECT_EQ(kept(stored), "r");
  const StreamState found = stream_state_in(stored).value();
  state.pragmas.erase("defer_foreign_keys");
  EXPECT_EQ(found.pragmas, state.pragmas);
  EXPECT_EQ(found.foreign_keys, std::optional(false));
  EXPECT_EQ(found.counters.last_insert_id, -7);
  EXPECT_EQ(found.counters.rows_affected, 2);
  EXPECT_EQ(found.total_changes, 5);
}

TEST(StoredOutcomes, no_state_is_kept_with_temp_objects_or_beyond_the_limit) {
  EXPECT_FALSE(stream_state_in(response_to_store("r")));
  EXPECT_FALSE(
      stream_state_in(with_stream_state(response_to_store("r"), {.has_connection = true})));
  const std::string nearly_too_long((1U << 20U) - 64, 'r');
  EXPECT_FALSE(stream_state_in(with_stream_state(response_to_store(nearly_too_long), {})));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
