#include "sql/sandbox/pragma_policy.h"

#include <algorithm>
#include <array>

#include "base/text/sql_tokens.h"

namespace lockstep::sql {
namespace {

using namespace std::string_view_literals;

// The argument of these only names what to look at.
constexpr std::array kInspectingPragmas = {
    "foreign_key_check"sv, "foreign_key_list"sv, "index_info"sv, "index_list"sv, "index_xinfo"sv,
    "integrity_check"sv,   "quick_check"sv,      "table_info"sv, "table_list"sv, "table_xinfo"sv};

// These can be read. Setting them is ignored.
constexpr std::array kFixedPragmas = {"auto_vacuum"sv,
                                      "busy_timeout"sv,
                                      "cache_size"sv,
                                      "cache_spill"sv,
                                      "cell_size_check"sv,
                                      "checkpoint_fullfsync"sv,
                                      "collation_list"sv,
                                      "compile_options"sv,
                                      "data_version"sv,
                                      "database_list"sv,
                                      "empty_result_callbacks"sv,
                                      "encoding"sv,
                                      "freelist_count"sv,
                                      "fullfsync"sv,
                                      "function_list"sv,
                                      "hard_heap_limit"sv,
                                      "journal_mode"sv,
                                      "journal_size_limit"sv,
                                      "locking_mode"sv,
                                      "max_page_count"sv,
                                      "mmap_size"sv,
                                      "module_list"sv,
                                      "page_count"sv,
                                      "page_size"sv,
                                      "pragma_list"sv,
                                      "read_uncommitted"sv,
                                      "schema_version"sv,
                                      "secure_delete"sv,
                                      "soft_heap_limit"sv,
                                      "synchronous"sv,
                                      "temp_store"sv,
                                      "threads"sv,
                                      "wal_autocheckpoint"sv,
                                      "writable_schema"sv};

struct RequestFlag {
  std::string_view name;
  bool is_on;  // On a new connection.
};
constexpr auto kRequestFlags = std::to_array<RequestFlag>({{"automatic_index", true},
                                                           {"case_sensitive_like", false},
                                                           {"count_changes", false},
                                                           {"full_column_names", false},
                                                           {"ignore_check_constraints", false},
                                                           {"legacy_alter_table", false},
                                                           {"recursive_triggers", false},
                                                           {"reverse_unordered_selects", false},
                                                           {"short_column_names", true},
                                                           {"trusted_schema", true}});

constexpr std::array kWriteRequestPragmas = {"analysis_limit"sv, "defer_foreign_keys"sv,
                                             "query_only"sv};

bool lists(const auto& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

}  // namespace

PragmaRule rule_of_pragma(std::string_view name, bool has_value) {
  const auto if_set = [has_value](PragmaRule rule) { return has_value ? rule : PragmaRule::run; };
  if (lists(kInspectingPragmas, name)) return PragmaRule::run;
  if (lists(kFixedPragmas, name)) return if_set(PragmaRule::ignore);
  if (lists(kWriteRequestPragmas, name)) return if_set(PragmaRule::for_write_request);
  if (name == "foreign_keys" ||
      std::ranges::find(kRequestFlags, name, &RequestFlag::name) != kRequestFlags.end())
    return if_set(PragmaRule::for_request);
  if (is_quoting_setting(name)) return if_set(PragmaRule::for_stream);
  if (name == "application_id" || name == "user_version") return if_set(PragmaRule::write);
  if (name == "incremental_vacuum") return PragmaRule::write;
  if (name == "optimize") return PragmaRule::optimize;
  if (name == "temp_store_directory") return PragmaRule::refuse;
  return PragmaRule::ignore;
}

std::vector<std::string_view> request_flags() {
  std::vector<std::string_view> names(kRequestFlags.size());
  std::ranges::transform(kRequestFlags, names.begin(), &RequestFlag::name);
  return names;
}

bool is_on_by_default(std::string_view name) {
  if (is_quoting_setting(name)) return true;
  return std::ranges::any_of(
      kRequestFlags, [name](const RequestFlag& flag) { return flag.name == name && flag.is_on; });
}

bool is_like_pragma(std::string_view sql) {
  SqlTokens tokens(sql);
  std::string_view token = tokens.next();
  while (token == ";") token = tokens.next();
  for (const std::string_view word : {"explain"sv, "query"sv, "plan"sv})
    if (is_named(token, word)) token = tokens.next();
  if (!is_named(token, "pragma")) return false;
  token = tokens.next();
  if (tokens.next() == ".") token = tokens.next();
  return is_named(token, "case_sensitive_like");
}

bool sets_quoting(std::string_view sql) {
  SqlTokens tokens(sql);
  std::string_view token = tokens.next();
  while (token == ";") token = tokens.next();
  if (!is_named(token, "pragma")) return false;
  std::string_view name = tokens.next();
  token = tokens.next();
  if (token == ".") {
    name = tokens.next();
    token = tokens.next();
  }
  return (is_named(name, kQuotingInDdl) || is_named(name, kQuotingInDml)) &&
         (token == "=" || token == "==" || token == "(");
}

}  // namespace lockstep::sql
