#include "client/stream/statement.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/text/sql_tokens.h"

namespace lockstep::client {
namespace {

using Words = std::vector<std::string>;

// Returns the first tokens of `sql`, as bare_name() gives them.
Words first_words(std::string_view sql) {
  constexpr std::size_t kWordsMax = 8;
  Words words;
  for (auto token = next_token(sql); !token.empty() && words.size() < kWordsMax;
       token = next_token(sql))
    if (token != ";") words.push_back(bare_name(token));
  return words;
}

bool is_change(std::string_view token) {
  return is_one_of(token, {"insert", "update", "delete", "replace"});
}

// What follows the common table expressions decides.
bool with_changes_rows(std::string_view sql) {
  int depth = 0;
  for (auto token = next_token(sql); !token.empty(); token = next_token(sql)) {
    depth += static_cast<int>(token == "(") - static_cast<int>(token == ")");
    if (depth == 0 && is_one_of(token, {"select", "values"})) return false;
    if (depth == 0 && is_change(token)) return true;
  }
  return false;
}

CounterSet counters_called(std::string_view sql) {
  CounterSet called;
  std::string_view previous;
  for (auto token = next_token(sql); !token.empty(); previous = token, token = next_token(sql)) {
    // The functions have no arguments, unlike the table in INSERT INTO changes(a).
    if (std::string_view rest = sql; token != "(" || !is_one_of(next_token(rest), {")", "*"}))
      continue;
    const std::string name = bare_name(previous);
    for (std::size_t i = 0; i < called.size(); ++i)
      if (name == kCounterNames[i]) called.set(i);
  }
  return called;
}

bool names_temp_object(const Words& words) {
  const auto is_temp_schema = [](auto& word, auto& next) { return word == "temp" && next == "."; };
  return (!words.empty() && is_one_of(words[0], {"temp", "temporary"})) ||
         std::ranges::adjacent_find(words, is_temp_schema) != words.end();
}

void classify_pragma(Statement& statement, Words words) {
  using enum Statement::Kind;
  const bool has_schema = words.size() > 1 && words[1] == ".";
  const bool is_main = !has_schema || words[0] == "main";
  if (has_schema) words.erase(words.begin(), words.begin() + 2);
  if (words.empty()) return;
  const std::string& name = statement.pragma = words[0];
  const bool can_toggle =
      is_one_of(name, {"automatic_index", "case_sensitive_like", "count_changes", "foreign_keys",
                       "full_column_names", "ignore_check_constraints", "legacy_alter_table",
                       "recursive_triggers", "reverse_unordered_selects", "short_column_names",
                       "trusted_schema"});
  const bool has_value = words.size() > 2;
  const bool is_other_setting =
      is_one_of(name, {"analysis_limit", "lockstep_dqs_ddl", "lockstep_dqs_dml", "query_only"});
  if (has_value && (can_toggle || is_other_setting)) {
    const std::string& value = words[words[2] == "+" && words.size() > 3 ? 3 : 2];
    statement.turns_on = is_one_of(value, {"on", "true", "yes"}) ||
                         std::strtol(value.c_str(), nullptr, value.starts_with("0x") ? 16 : 10) > 0;
    const bool is_plain = is_main && words.size() == 3 && words[1] == "=" &&
                          is_one_of(value, {"on", "off", "1", "0", "true", "false", "yes", "no"});
    statement.kind = can_toggle && is_plain ? toggle : setting;
    return;
  }
  const bool writes =
      is_one_of(name, {"optimize", "incremental_vacuum"}) ||
      (has_value && is_one_of(name, {"user_version", "application_id", "schema_version"}));
  statement.kind = writes ? write : read;
}

void classify_control(Statement& statement, std::string_view first, Words rest) {
  using enum Statement::Kind;
  if (first == "begin") {
    statement.is_recordable = rest.empty() || rest[0] != "exclusive";
    const bool locks = !rest.empty() && is_one_of(rest[0], {"immediate", "exclusive"});
    if (locks || (!rest.empty() && rest[0] == "deferred")) rest.erase(rest.begin());
    const bool is_plain = rest.empty() || rest == Words{"transaction"};
    statement.kind = is_plain && !locks ? begin_deferred : begin;
    // A transaction may have a name.
    statement.is_malformed = !is_plain && (rest[0] != "transaction" || rest.size() > 2);
  } else if (first == "savepoint" || first == "release") {
    statement.kind = first == "savepoint" ? savepoint : release;
    statement.is_malformed = rest.empty();
  } else if (first == "rollback" && std::ranges::count(rest, "to") > 0) {
    statement.kind = rollback_to;
  } else if (rest.empty() || (rest[0] == "transaction" && rest.size() <= 2)) {
    statement.kind = first == "rollback" ? rollback : commit;
  } else {
    // The server reports the syntax error. If this committed after all, it would have no key.
    statement.is_recordable = false;
  }
}

}  // namespace

Statement::Statement(std::string text, std::span<const Value> values) : sql(std::move(text)) {
  for (const Value& value : values) {
    if (!arguments.empty()) arguments += ',';
    append_hrana(arguments, value);
  }
  std::string_view rest = sql;
  std::string_view first = next_token(rest);
  while (first == ";") first = next_token(rest);
  changes_rows = is_change(first) || (is_one_of(first, {"with"}) && with_changes_rows(rest));
  if (changes_rows || is_one_of(first, {"select", "values", "explain", "with", ""})) {
    kind = changes_rows ? Kind::write : Kind::read;
    counters = counters_called(rest);
  } else if (is_one_of(first, {"create", "attach"})) {
    const Words words = first_words(rest);
    creates_objects = is_one_of(first, {"attach"}) || names_temp_object(words);
    is_recordable = !creates_objects;
    // CREATE TABLE AS runs its query, unlike CREATE VIEW and CREATE TRIGGER.
    if (std::ranges::count(words, "table") > 0 && std::ranges::count(words, "as") > 0)
      counters = counters_called(rest);
  } else if (is_one_of(first, {"pragma"})) {
    classify_pragma(*this, first_words(rest));
  } else if (is_one_of(first, {"begin", "commit", "end", "rollback", "savepoint", "release"})) {
    classify_control(*this, bare_name(first), first_words(rest));
  }
  drops_objects = is_one_of(first, {"drop", "detach"});
  runs_alone = (kind != Kind::read && kind != Kind::write) ||
               is_one_of(first, {"pragma", "vacuum", "commit", "end"});
}

Statement Statement::describing(std::string text) {
  Statement statement("");
  statement.sql = std::move(text);
  statement.kind = Kind::describe;
  statement.runs_alone = true;
  return statement;
}

Statement Statement::preparing(std::string text) {
  Statement statement = describing(std::move(text));
  statement.is_preparing = true;
  return statement;
}

const Statement* find_pragma(const Pragmas& pragmas, std::string_view name) {
  const auto found = std::ranges::find(pragmas, name, &Statement::pragma);
  return found == pragmas.end() ? nullptr : &*found;
}

void set_pragma(Pragmas& pragmas, const Statement& setting) {
  std::erase_if(pragmas, [&](const Statement& each) { return each.pragma == setting.pragma; });
  pragmas.push_back(setting);
}

}  // namespace lockstep::client
