#include "path_guard.h"

#include <string_view>
#include <utility>

#include "base/text/json_string.h"
#include "base/text/sql_tokens.h"
#include "process.h"

namespace lockstep::library {
namespace {

// A view or a virtual table counts too. Other objects need a table that exists.
bool creates_table(const client::Statement& statement) {
  if (statement.kind != client::Statement::Kind::write || statement.creates_objects) return false;
  std::string_view sql = statement.sql;
  std::string_view first = next_token(sql);
  while (first == ";") first = next_token(sql);
  return is_one_of(first, {"create"}) && is_one_of(next_token(sql), {"table", "view", "virtual"});
}

std::string refusal_of_drop(const std::string& table, const DropRule& rule, bool in_transaction) {
  return "DROP TABLE is refused, because the table " + json_string(table) + " has rows, and " +
         rule.reason +
         (in_transaction
              ? ". The transaction has failed, and none of its statements take effect"
              : ". The earlier statements have taken effect, so check the indexes, triggers and "
                "views. A migration that has no transaction, as in Laravel, repeats them when it "
                "runs again, so undo them first") +
         ". If the table should be dropped, " + rule.remedy;
}

}  // namespace

PathGuard::PathGuard(Database& database, const client::Stream& stream,
                     const client::CallOptions& options, Send send, FailTransaction fail)
    : database_(database), stream_(stream), send_(std::move(send)), fail_(std::move(fail)) {
  if (database.entry.is_file) watch_.emplace(database, options);
}

Response PathGuard::run(const client::Statement& statement,
                        const std::function<Response()>& proceed) {
  using Kind = client::Statement::Kind;
  const Kind kind = statement.kind;
  if (kind != Kind::toggle && kind != Kind::begin_deferred && kind != Kind::rollback &&
      kind != Kind::commit)
    if (Verdict checked = check_cluster(); !checked.is_ok()) return {std::move(checked)};
  if (!watch_ && !database_.settings.keeps_tables) return proceed();
  drops_.before(statement, in_transaction());
  if (kind != Kind::toggle && kind != Kind::rollback && kind != Kind::rollback_to)
    if (Verdict checked = check_statement(statement); !checked.is_ok()) return {std::move(checked)};
  if (database_.settings.is_disposable)
    if (auto handled = view_deletion_.run(statement, send_)) return *std::move(handled);
  Response response = proceed();
  if (response.verdict.is_ok()) drops_.after(statement, in_transaction());
  return response;
}

Verdict PathGuard::check_statement(const client::Statement& statement) {
  if (watch_)
    if (Verdict checked = watch_->check(in_transaction(), creates_table(statement));
        !checked.is_ok())
      return checked;
  const std::optional<TableName> dropped = dropped_table(statement);
  return dropped ? check_drop(*dropped) : Verdict{};
}

Verdict PathGuard::check_drop(const TableName& name) {
  std::optional<DropRule> rule = watch_ ? watch_->rule_against_drops() : std::nullopt;
  // Both remedies come in one message, because each further attempt may repeat statements.
  if (database_.settings.keeps_tables)
    rule = DropRule{database_.path + " has the option keep_tables",
                    (rule ? rule->remedy + ". Then " : "") +
                        "run the migration as a separate step without that option"};
  if (!rule) return {};
  const auto loses_rows = drops_.loses_rows(name, send_);
  if (!loses_rows) return loses_rows.error();
  if (!*loses_rows) return {};
  const std::string refusal = refusal_of_drop(name.table, *rule, in_transaction());
  // A script that ignores the error would otherwise commit its migration without the drop.
  if (in_transaction()) fail_(refusal);
  return announced(database_, cluster_error(refusal));
}

bool PathGuard::in_transaction() const {
  return stream_.state() != client::Stream::State::idle;
}

// A process does this before its first statement, and again if the cluster has been replaced.
Verdict PathGuard::check_cluster() {
  const std::string id = database_.cluster.id();
  if (const auto lock = lock_process(); !id.empty() && database_.cluster_id == id) return {};
  Verdict verdict = send_(client::Statement::describing("SELECT 1")).verdict;
  if (!verdict.is_ok()) return verdict;
  if (!stream_.has_c_api())
    return {SQLITE_CANTOPEN,
            "the cluster of " + database_.path +
                " runs a release before 0.6.0, which this library cannot use. Upgrade all nodes"};
  if (const Status claimed = claim_cluster(database_); !claimed)
    return {SQLITE_CANTOPEN, claimed.error().text};
  return {};
}

}  // namespace lockstep::library
