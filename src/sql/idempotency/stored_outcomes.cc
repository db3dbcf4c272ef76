#include "sql/idempotency/stored_outcomes.h"

#include <charconv>
#include <utility>

#include "base/bugs.h"
#include "base/codec.h"
#include "sql/answer_codec.h"
#include "sql/idempotency/keyed_answers.h"

namespace lockstep::sql {
namespace {

// A receipt holds 64 KiB, and also the stream's state.
constexpr std::size_t kOutcomesBytesMax = std::size_t{32} << 10U;
// More than an answer adds to the bytes of its only cell.
constexpr std::size_t kAnswerOverheadBytes = 64;

CommandResult with_one_cell(const Columns& columns, Cell cell) {
  Rows rows{.columns = columns};
  rows.cells.push_back(std::move(cell));
  CommandResult result;
  result.statements.push_back({.outcome = std::move(rows)});
  return result;
}

// Returns false, without copying many values, if the outcome is far too long.
bool write_outcome(Encoder& out, const StatementOutcome& outcome) {
  const auto* const rows = std::get_if<Rows>(&outcome.result.outcome);
  const auto* const error = std::get_if<SqlError>(&outcome.result.outcome);
  out.i64(LOCKSTEP_BUG(stored_outcome_lacks_rowid) ? 0 : outcome.counters.last_insert_id);
  out.i64(outcome.counters.rows_affected);
  out.boolean(rows != nullptr || error != nullptr);
  if (rows == nullptr && error == nullptr) return true;
  if (rows != nullptr) {
    std::size_t bytes = rows->cells.size() * sizeof(Cell);
    for (auto cell = rows->cells.begin(); bytes <= kOutcomesBytesMax && cell != rows->cells.end();
         ++cell) {
      if (const auto* text = std::get_if<std::string>(&*cell)) bytes += text->size();
      if (const auto* blob = std::get_if<Bytes>(&*cell)) bytes += blob->value.size();
    }
    if (bytes > kOutcomesBytesMax) return false;
  }
  CommandResult answer;
  answer.statements.push_back(outcome.result);
  out.string(encode_answer(answer));
  if (error != nullptr) out.u32(static_cast<std::uint32_t>(error->code));
  if (rows != nullptr)
    for (const Column& column : rows->columns) out.string(column.declared);
  return true;
}

bool read_outcome(Decoder& in, StatementOutcome& outcome) {
  outcome.counters.last_insert_id = in.i64();
  outcome.counters.rows_affected = in.i64();
  if (!in.boolean()) return in.ok();
  Result<CommandResult> answer = decode_answer(in.string());
  if (!answer || answer->statements.size() != 1) return false;
  outcome.result = std::move(answer->statements.front());
  if (auto* const error = std::get_if<SqlError>(&outcome.result.outcome))
    error->code = static_cast<int>(in.u32());
  if (auto* const rows = std::get_if<Rows>(&outcome.result.outcome)) {
    std::vector<Column> columns(rows->columns.begin(), rows->columns.end());
    for (Column& column : columns) column.declared = in.string();
    rows->columns = Columns(std::move(columns));
  }
  return in.ok();
}

std::string text_of_state(const StreamState& state) {
  std::string text;
  const auto add = [&text](std::string_view field) { text.append(field).push_back('\0'); };
  add(std::to_string(state.counters.last_insert_id));
  add(std::to_string(state.counters.rows_affected));
  add(std::to_string(state.total_changes));
  add(!state.foreign_keys ? "" : *state.foreign_keys ? "1" : "0");
  for (const auto& [name, value] : state.pragmas) {
    // It ends with the transaction, but only the stream's owner removes it.
    if (name == "defer_foreign_keys") continue;
    add(name);
    add(value);
  }
  return text;
}

std::optional<StreamState> parse_state(std::string_view text) {
  if (!text.ends_with('\0')) return std::nullopt;
  bool is_valid = true;
  const auto next = [&] {
    is_valid = is_valid && !text.empty();
    const std::string_view field = text.substr(0, text.find('\0'));
    if (!text.empty()) text.remove_prefix(field.size() + 1);
    return field;
  };
  StreamState state;
  for (std::int64_t* const number :
       {&state.counters.last_insert_id, &state.counters.rows_affected, &state.total_changes}) {
    const std::string_view field = next();
    is_valid = is_valid && std::from_chars(field.begin(), field.end(), *number).ec == std::errc();
  }
  if (const std::string_view field = next(); !field.empty()) state.foreign_keys = field == "1";
  while (!text.empty()) {
    const std::string_view name = next();
    state.pragmas.emplace(name, next());
  }
  return is_valid ? std::optional(std::move(state)) : std::nullopt;
}

}  // namespace

CommandResult response_to_store(std::string response) {
  return with_one_cell({{.name = "response"}}, Bytes{std::move(response)});
}

std::optional<CommandResult> outcomes_to_store(std::uint32_t earlier_statements,
                                               std::span<const ExecutedStatement> executed) {
  constexpr std::size_t kUsualBytes = 32;
  static const Columns kColumns{Column{.name = "outcomes"}};
  Encoder out;
  out.reserve(kUsualBytes);
  out.u8(0);
  out.u32(earlier_statements);
  for (const ExecutedStatement& each : executed)
    if (!write_outcome(out, each.outcome) || out.size() > kOutcomesBytesMax) return std::nullopt;
  if (out.size() + kAnswerOverheadBytes > KeyedAnswers::stored_bytes_max()) return std::nullopt;
  return with_one_cell(kColumns, out.take());
}

CommandResult with_stream_state(CommandResult stored, const StreamState& state) {
  if (state.has_connection || stored.statements.empty()) return stored;
  Rows& rows = std::get<Rows>(stored.statements.front().outcome);
  const auto* const response = std::get_if<Bytes>(&rows.cells.front());
  const std::size_t bytes =
      (response != nullptr ? response->value : std::get<std::string>(rows.cells.front())).size();
  std::string text = text_of_state(LOCKSTEP_BUG(replay_loses_counters) ? StreamState{} : state);
  if (bytes + text.size() + kAnswerOverheadBytes <= KeyedAnswers::stored_bytes_max())
    rows.columns = Columns{Column{.name = rows.columns[0].name, .type = std::move(text)}};
  return stored;
}

std::optional<StreamState> stream_state_in(const CommandResult& stored) {
  if (stored.statements.size() != 1) return std::nullopt;
  const auto* const rows = std::get_if<Rows>(&stored.statements.front().outcome);
  if (rows == nullptr || rows->columns.size() != 1) return std::nullopt;
  return parse_state(rows->columns[0].type);
}

std::optional<std::string> stored_bytes_in(CommandResult stored) {
  if (stored.statements.size() != 1) return std::nullopt;
  auto* const rows = std::get_if<Rows>(&stored.statements.front().outcome);
  if (rows == nullptr || rows->cells.size() != 1) return std::nullopt;
  if (auto* const blob = std::get_if<Bytes>(&rows->cells.front())) return std::move(blob->value);
  auto* const text = std::get_if<std::string>(&rows->cells.front());
  return text != nullptr && are_outcomes(*text) ? std::optional(std::move(*text)) : std::nullopt;
}

Result<StoredOutcomes> decode_outcomes(std::string_view stored_bytes) {
  Decoder in(stored_bytes);
  bool is_valid = in.u8() == 0 && stored_bytes.size() <= kOutcomesBytesMax;
  StoredOutcomes stored{.earlier_statements = in.u32()};
  while (is_valid && in.ok() && !in.at_end())
    is_valid = read_outcome(in, stored.outcomes.emplace_back());
  if (!is_valid || !in.complete() || stored.outcomes.empty())
    return fail(Errc::corrupt, "malformed outcomes of a request");
  return stored;
}

}  // namespace lockstep::sql
