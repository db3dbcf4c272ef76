#include "sql/restore/script_loader.h"

#include <utility>

#include "sql/restore/dump_text.h"
#include "sql/restore/scratch_database.h"

namespace lockstep::sql {
namespace {

Result<DumpFacts> check_script(const LoadContext& context, env::File& text) {
  return check_dump(text, [&context] { return context.keep_going(); });
}

// Supplies the statements of a text, and remembers how many of them have committed.
class ScriptRun {
 public:
  ScriptRun(const LoadContext& context, DumpReader& reader, const DeferredKeys& keys)
      : connection_(context.connection), reader_(reader) {
    if (context.command.transaction || !connection_.foreign_keys()) return;
    prologue_ = keys.prologue();
    epilogue_ = keys.epilogue();
  }

  // Returns "" at the end.
  Result<std::string_view> next() {
    if (!std::exchange(has_begun_, true) && !prologue_.empty()) return prologue_;
    if (has_ended_) return "";
    TRY_ASSIGN(const auto statement, reader_.next());
    has_ended_ = !statement;
    if (has_ended_) return epilogue_;
    if (may_have_written_ && !connection_.in_transaction()) kept_before_line_ = reader_.line();
    if (!statement->has(0, "pragma") && !statement->has(0, "select")) may_have_written_ = true;
    return statement->text;
  }

  // What follows the error of the last statement.
  [[nodiscard]] std::string explanation() const {
    if (has_ended_ && !epilogue_.empty()) return " (at the end of the text); nothing was loaded";
    const std::string place = " (" + reader_.place() + ')';
    if (kept_before_line_ == 0) return place;
    return place + "; the statements before the one on line  " + std::to_string(kept_before_line_) +
           " were kept. Remove their changes before you try again. A text loads whole or not at "
           "all between one BEGIN and COMMIT, or in place of the database with /db/load?replace";
  }

 private:
  Connection& connection_;
  DumpReader& reader_;
  std::string prologue_;
  std::string epilogue_;
  bool has_begun_ = false;
  bool has_ended_ = false;
  bool may_have_written_ = false;
  std::uint64_t kept_before_line_ = 0;
};

// The result has the error of the statement that failed, if one did, as its only entry.
Result<CommandResult> run_statements(const LoadContext& context, RequestRunner& runner,
                                     ScriptRun& run) {
  const auto next = [&run] { return run.next(); };
  auto result = runner.run_alone(context.command, next);
  // Statements have run, so this is not a refusal: the executor must undo them.
  if (!result && result.error().code == Errc::invalid) result.error().code = Errc::refused;
  if (result) blame_statement(*result);
  return result;
}

std::string* statement_error_in(CommandResult& result) {
  if (result.statements.empty()) return nullptr;
  auto* const error = std::get_if<SqlError>(&result.statements.back().outcome);
  return error == nullptr ? nullptr : &error->text;
}

// Returns " (line 13: CREATE ...)" for the statement of `text` that creates `name`, or "".
Result<std::string> place_of_creation(const LoadContext& context, env::File& text,
                                      const DumpFacts& facts, const std::string& name) {
  DumpReader reader(text, facts);
  while (!name.empty() && context.keep_going()) {
    TRY_ASSIGN(const auto statement, reader.next());
    if (!statement) break;
    if (name_created_by(*statement) == name) return " (" + reader.place() + ')';
  }
  return "";
}

// The sqlite3 shell writes virtual tables straight into the schema and their shadow tables. Such
// text runs in a scratch database, and our own dump of that runs against the existing one.
Result<CommandResult> run_through_scratch(const LoadContext& context, RequestRunner& runner,
                                          env::File& text, const DumpFacts& facts) {
  DumpReader original(text, facts);
  TRY_ASSIGN(const auto dump, dump_from_script(context, original));
  DumpReader reader(*dump, {});
  ScriptRun run(context, reader, {});
  TRY_ASSIGN(CommandResult result, run_statements(context, runner, run));
  if (std::string* const error = statement_error_in(result)) {
    const std::string name = reader.current() ? name_created_by(*reader.current()) : "";
    TRY_ASSIGN(const std::string place, place_of_creation(context, text, facts, name));
    *error += place;
    if (error->contains("already exists"))
      *error += "; to replace the whole database, use /db/load?replace";
  }
  return result;
}

}  // namespace

Result<CommandResult> run_script(const LoadContext& context, RequestRunner& runner,
                                 env::File& text) {
  TRY_ASSIGN(const DumpFacts facts, check_script(context, text));
  if (facts.edits_schema || !facts.filled_virtual_tables.empty())
    return run_through_scratch(context, runner, text, facts);
  DumpReader reader(text, facts);
  ScriptRun run(context, reader, facts.deferred_keys);
  TRY_ASSIGN(CommandResult result, run_statements(context, runner, run));
  if (std::string* const error = statement_error_in(result)) *error += run.explanation();
  return result;
}

Result<std::unique_ptr<env::File>> database_from_script(const LoadContext& context,
                                                        env::File& text) {
  TRY_ASSIGN(const DumpFacts facts, check_script(context, text));
  DumpReader reader(text, facts);
  return file_from_script(context, reader);
}

}  // namespace lockstep::sql
