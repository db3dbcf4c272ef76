#include "sql/restore/script_loader.h"

#include <utility>

#include "sql/restore/dump_text.h"
#include "sql/restore/scratch_database.h"

namespace lockstep::sql {
namespace {

Result<DumpFacts> check_script(const LoadContext& context, env::File& text) {
  return check_dump(text, [&context] { return context.keep_going(); });
}

// The result has the error of the statement that failed, if one did, as its only entry.
Result<CommandResult> run_statements(const LoadContext& context, RequestRunner& runner,
                                     DumpReader& reader) {
  const auto next = [&reader]() -> Result<std::string_view> {
    TRY_ASSIGN(const auto statement, reader.next());
    return statement ? statement->text : "";
  };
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
  TRY_ASSIGN(CommandResult result, run_statements(context, runner, reader));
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
  if (facts.edits_schema) return run_through_scratch(context, runner, text, facts);
  if (facts.starts_with_disallowed_pragma) return whole_error("disallowed pragma");
  DumpReader reader(text, facts);
  TRY_ASSIGN(CommandResult result, run_statements(context, runner, reader));
  if (std::string* const error = statement_error_in(result)) *error += " (" + reader.place() + ')';
  return result;
}

Result<std::unique_ptr<env::File>> database_from_script(const LoadContext& context,
                                                        env::File& text) {
  TRY_ASSIGN(const DumpFacts facts, check_script(context, text));
  DumpReader reader(text, facts);
  return file_from_script(context, reader);
}

}  // namespace lockstep::sql
