#include "api/db/dump_text.h"

#include <array>
#include <optional>

#include "sql/util/tokens.h"

namespace lockstep::api {
namespace {

using sql::is_named;

// From one semicolon to the next: a statement, or a part of a trigger.
struct Clause {
  std::string_view text;                    // with the blanks before it, and its semicolon
  std::array<std::string_view, 3> first{};  // of its tokens; "" if it has fewer

  [[nodiscard]] bool begins(std::string_view one, std::string_view other) const {
    return is_named(first[0], one) && is_named(first[1], other);
  }
  [[nodiscard]] bool inserts_into(std::string_view table) const {
    return begins("insert", "into") && is_named(first[2], table);
  }
};

// Takes it off the text, which is not empty.
Clause take_clause(std::string_view& text) {
  Clause clause;
  sql::Tokens tokens(text);
  std::size_t count = 0;
  for (auto token = tokens.next(); !token.empty() && token != ";"; token = tokens.next())
    if (count < clause.first.size()) clause.first[count++] = token;
  clause.text = text.substr(0, tokens.end());
  text.remove_prefix(tokens.end());
  return clause;
}

}  // namespace

Result<std::string> loadable_text(std::string_view dump) {
  if (dump.contains('\0'))
    return fail(Errc::invalid, "neither a SQLite file nor SQL text in UTF-8: it has a zero byte");
  std::string text;
  text.reserve(dump.size());
  std::optional<std::size_t> commit_at;  // of the last one, behind all statistics
  std::optional<std::size_t> pragma_at;  // of foreign_keys, if nothing has followed
  bool has_statistics = false;
  bool in_trigger = false;
  while (!dump.empty()) {
    const Clause clause = take_clause(dump);
    if (in_trigger) {
      in_trigger = !is_named(clause.first[0], "end");
      text += clause.text;
      continue;
    }
    in_trigger = clause.begins("create", "trigger");
    if (clause.inserts_into("sqlite_schema") || clause.inserts_into("sqlite_master"))
      return fail(Errc::invalid,
                  "this dump makes a virtual table by editing the schema: make a file of it "
                  "(sqlite3 new.sqlite <dump.sql), and load that");
    if (clause.inserts_into("sqlite_stat1") || clause.inserts_into("sqlite_stat4")) {
      has_statistics = true;
      commit_at.reset();
      continue;
    }
    if (is_named(clause.first[0], "commit")) commit_at = text.size();
    if (!clause.first[0].empty()) pragma_at.reset();
    if (clause.begins("pragma", "foreign_keys") && !text.empty()) pragma_at = text.size();
    text += clause.text;
  }
  if (pragma_at) text.resize(*pragma_at);
  // A last statement may lack its semicolon.
  if (has_statistics)
    text.insert(commit_at.value_or(text.size()), commit_at ? "\nANALYZE;" : "\n;ANALYZE;");
  return text;
}

}  // namespace lockstep::api
