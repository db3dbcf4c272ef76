#include "sql/exec/connection_settings.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "sql/exec/connection.h"
#include "sql/extensions.h"
#include "sql/sandbox/bounded_text.h"
#include "sql/sandbox/pragma_policy.h"
#include "sql/util/schema_text.h"

namespace lockstep::sql {
namespace {

// Sets a setting for quoting to 0 or 1, or leaves it with -1. Returns its value. A change makes
// SQLite prepare every statement again. SQLite loads a schema with double-quoted strings anyway.
bool configure_quoting(Connection& connection, std::string_view name, int value) {
  if (LOCKSTEP_BUG(writer_accepts_quoted_strings) && connection.role() == Role::executor)
    return true;
  const int option = name == kQuotingInDdl ? SQLITE_DBCONFIG_DQS_DDL : SQLITE_DBCONFIG_DQS_DML;
  int is_on = 0;
  CHECK(sqlite3_db_config(connection.handle(), option, value, &is_on) == SQLITE_OK);
  return is_on != 0;
}

}  // namespace

bool can_restore_like() {
  return lockstep_sqlite3_has_internals != 0 && !extensions_replace_like();
}

Status ConnectionSettings::read_defaults() {
  if (registered_extensions().names.empty()) return {};
  for (const std::string_view each : request_flags()) {
    const std::string name(each);
    if (name == kCaseSensitiveLike) continue;
    TRY_ASSIGN(defaults_[name], read(name));
  }
  for (const char* name : {"analysis_limit", kQuotingInDdl, kQuotingInDml}) {
    TRY_ASSIGN(defaults_[name], read(name));
  }
  return {};
}

Status ConnectionSettings::use(const PragmaValues& values) {
  Authorizer& authorizer = connection_.authorizer();
  if (authorizer.changed_settings().empty() && values == in_use_) return {};
  // SQLite rejects some schemas under these two, and may have dropped the schema in a rollback.
  if (connection_.role() == Role::executor &&
      (values.contains("trusted_schema") || values.contains(kCaseSensitiveLike)))
    TRY(connection_.exec("SELECT 1 FROM main.sqlite_schema LIMIT 0"));
  ++changes_;
  for (const auto& [name, value] : std::exchange(in_use_, {}))
    if (!LOCKSTEP_BUG(stream_settings_leak)) authorizer.note_setting(name);
  for (const auto& [name, value] : values) authorizer.note_setting(name);
  // This is a copy, because the entry point of an extension clears the authorizer's list.
  const Authorizer::Names names = authorizer.changed_settings();
  for (const std::string& name : names) {
    Status done = set(name, values);
    if (done) continue;
    for (const std::string& each : names) authorizer.note_setting(each);
    return done;
  }
  authorizer.settings_restored();
  in_use_ = values;
  return {};
}

Status ConnectionSettings::set(const std::string& name, const PragmaValues& values) {
  if (connection_.role() == Role::reader &&
      rule_of_pragma(name, true) == PragmaRule::for_write_request)
    return {};
  if (name == "foreign_keys") {
    CHECK(sqlite3_db_config(connection_.handle(), SQLITE_DBCONFIG_ENABLE_FKEY,
                            connection_.foreign_keys() ? 1 : 0, nullptr) == SQLITE_OK);
    return {};
  }
  const auto wanted = name == kDeferForeignKeys ? values.end() : values.find(name);
  if (name == kCaseSensitiveLike) {
    has_replaced_like_ = true;
    if (wanted == values.end()) return restore_like();
  }
  std::string value = is_on_by_default(name) ? "1" : "0";
  if (wanted != values.end()) {
    value = wanted->second;
  } else if (const auto found = defaults_.find(name); found != defaults_.end()) {
    value = found->second;
  }
  if (!is_quoting_setting(name))
    return connection_.exec(("PRAGMA " + name + "=" + name_in_quotes(value)).c_str());
  configure_quoting(connection_, name, value == "0" ? 0 : 1);
  return {};
}

void ConnectionSettings::change_quoting(const std::string& name, bool is_on) {
  connection_.authorizer().note_setting(name);
  configure_quoting(connection_, name, is_on ? 1 : 0);
}

Status ConnectionSettings::restore_like() {
  // Even turning the PRAGMA off makes LIKE nondeterministic, so that is done only if necessary.
  TRY_ASSIGN(const std::string is_on, read(kCaseSensitiveLike));
  if (is_on != "0") TRY(connection_.exec("PRAGMA case_sensitive_like=0"));
  replace_like_again(connection_.handle());
  // An entry point would make the executor forget its TEMP objects. It is replaced instead.
  if (connection_.role() != Role::reader) return {};
  return restore_extension_like(connection_.handle(), &connection_.authorizer());
}

Status ConnectionSettings::defer_foreign_keys() {
  connection_.authorizer().note_setting(kDeferForeignKeys);
  return connection_.exec("PRAGMA defer_foreign_keys=1");
}

Result<std::string> ConnectionSettings::read(const std::string& name) {
  if (is_quoting_setting(name))
    return std::string(configure_quoting(connection_, name, -1) ? "1" : "0");
  // This PRAGMA can only be set.
  if (name == kCaseSensitiveLike) return connection_.value_of("SELECT 'a' NOT LIKE 'A'");
  return connection_.value_of(("PRAGMA " + name).c_str());
}

bool ConnectionSettings::are_default() const {
  return in_use_.empty() && connection_.authorizer().changed_settings().empty();
}

bool ConnectionSettings::can_reject_schema() const {
  const auto is_set = [this](const std::string& name) {
    return in_use_.contains(name) || connection_.authorizer().changed_settings().contains(name);
  };
  return is_set("trusted_schema") || is_set(kCaseSensitiveLike) || !can_be_restored();
}

bool ConnectionSettings::can_be_restored() const {
  const bool has_other_like =
      has_replaced_like_ ||
      connection_.authorizer().changed_settings().contains(kCaseSensitiveLike);
  return !has_other_like || can_restore_like();
}

}  // namespace lockstep::sql
