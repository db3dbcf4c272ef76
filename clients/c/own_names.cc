#include "own_names.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include "base/text/sql_tokens.h"
#include "process.h"

namespace lockstep::library {

// The names that a cluster has, and those that its schema uses.
struct ClusterNames {
  std::string cluster_id;
  std::string schema_version;
  Names on_server;
  std::map<Name, std::string> in_schema;  // With the first object that uses each.
};

namespace {

constexpr char kServerNamesQuery[] =
    "SELECT 'function', name FROM pragma_function_list UNION "
    "SELECT 'collation', name FROM pragma_collation_list UNION "
    "SELECT 'module', name FROM pragma_module_list";
constexpr char kSchemaQuery[] =
    "SELECT type || ' ' || name, sql FROM sqlite_master WHERE sql IS NOT NULL";

// Every change of the schema advances the version, and so does a restore.
client::Statement version_query() {
  client::Statement query("PRAGMA main.schema_version");
  query.runs_alone = false;
  return query;
}

template <class Visit>
Verdict for_each_pair(client::Spool& rows, Visit visit) {
  for (client::Row row;;) {
    const Result<bool> has_row = rows.next(row);
    if (!has_row) return {SQLITE_ERROR, has_row.error().text};
    if (!*has_row) return {};
    visit(row.front().bytes, row.back().bytes);
  }
}

// Returns "" for a response without a version, which then equals none that is known.
std::string version_in(client::StatementResult& result) {
  std::string version;
  for_each_pair(result.rows, [&](const std::string& value, const auto&) { version = value; });
  return version;
}

Verdict refuse_name(const std::string& user, const Name& name) {
  const std::string problem = name == local_time_name()
                                  ? "'localtime' or 'utc', but this process is not in UTC, and a "
                                    "Lockstep cluster always is. Run it with TZ=UTC"
                                  : "the " + name.kind + ' ' + name.text +
                                        ", which this program has defined, but a Lockstep cluster "
                                        "would use its own. Remove the definition";
  return cluster_error(user + " uses " + problem +
                       ", or accept the cluster's results with the option server_functions=" +
                       name.text + " after the addresses");
}

Verdict check_schema(const ClusterNames& known, const Names& own) {
  for (const Name& name : own) {
    const auto user = known.in_schema.find(name);
    if (user != known.in_schema.end() && known.on_server.contains(name))
      return refuse_name("the " + user->second, name);
  }
  return {};
}

bool has_any(const Names& names, const Names& wanted) {
  return std::ranges::any_of(wanted, [&](const Name& each) { return names.contains(each); });
}

// Adds the reason to an error about a name that only the program has.
void explain_missing_name(const Names& own, Verdict& verdict) {
  const std::string message = bare_name(verdict.message);
  if (!message.contains("no such ") && !message.contains("unknown function")) return;
  for (const Name& name : own) {
    const bool is_named =
        message.ends_with(": " + name.text) || message.ends_with(": " + name.text + "()");
    if (!is_named ||
        !(message.contains(name.kind) || (name.kind == "module" && message.contains("table"))))
      continue;
    verdict.message +=
        ". The statement runs on a Lockstep cluster, which cannot call this program's " +
        name.kind + ". Do that work outside SQL, or load an extension into the nodes";
    verdict.is_from_cluster = true;
    return;
  }
}

}  // namespace

NameGuard::NameGuard(Database& database, const client::Stream& stream, SendAll send,
                     FailTransaction fail)
    : database_(database), stream_(stream), send_(std::move(send)), fail_(std::move(fail)) {}

bool NameGuard::is_in_transaction() const {
  return stream_.state() != client::Stream::State::idle;
}

Response NameGuard::run(const Request& request) {
  using enum client::Statement::Kind;
  const client::Statement& statement = request.statement;
  if (!is_in_transaction()) {
    has_checked_version_ = may_have_changed_schema_ = false;
    known_.reset();
  } else if (statement.kind == write && !statement.changes_rows) {
    may_have_changed_schema_ = true;
  }
  Names own;
  if (statement.kind == read || statement.kind == write) own = request.own_names;
  std::erase_if(own, [&](const Name& name) {
    return database_.settings.server_functions.contains(name.text);
  });
  Response response = own.empty() ? send(statement) : run_checked(request, own);
  if (!response.verdict.is_ok()) explain_missing_name(request.own_names, response.verdict);
  return response;
}

Response NameGuard::run_checked(const Request& request, const Names& own) {
  const client::Statement& statement = request.statement;
  if (Verdict checked = check_before(request, own); !checked.is_ok()) return {std::move(checked)};
  const bool writes = statement.kind == client::Statement::Kind::write;
  if (statement.runs_alone || has_checked_version_) return send(statement);
  if (!writes || is_in_transaction()) return run_with_version(statement, own);
  // This write commits at once, so the check must precede it. A query in the same request would
  // keep the write from sharing a log entry.
  if (!has_any(known_->on_server, own)) return send(statement);
  Response version = send(version_query());
  if (version.verdict.is_ok()) version.verdict = check_version(version_in(version.result), own);
  return version.verdict.is_ok() ? send(statement) : Response{std::move(version.verdict)};
}

// A refusal never rests on old facts, and neither does a statement that uses one of the names,
// because the nodes may have got an extension with that name.
Verdict NameGuard::check_before(const Request& request, const Names& own) {
  if (!known_) {
    const auto lock = lock_process();
    known_ = database_.names;
  }
  const Names used = names_used(request.statement.sql, request.has_zone_argument);
  if (known_ && !has_any(used, own) && check_schema(*known_, own).is_ok()) return {};
  if (Verdict read = read_names(); !read.is_ok()) return read;
  if (Verdict checked = check_schema(*known_, own); !checked.is_ok()) return checked;
  for (const Name& name : own)
    if (used.contains(name) && known_->on_server.contains(name))
      return refuse_name("the statement", name);
  return {};
}

// The statement can still be withheld afterwards: it only reads, or its transaction is open. A read
// comes last, because only then is a large result streamed. A write comes first, because the query
// would otherwise open a snapshot before the transaction has the writer.
Response NameGuard::run_with_version(const client::Statement& statement, const Names& own) {
  const bool writes = statement.kind == client::Statement::Kind::write;
  const auto both =
      writes ? std::array{statement, version_query()} : std::array{version_query(), statement};
  std::vector<client::StatementResult> results;
  Verdict verdict =
      send_(both, [&](client::StatementResult&& result) { results.push_back(std::move(result)); });
  if (!verdict.is_ok()) return {std::move(verdict)};
  verdict = check_version(version_in(results.at(writes ? 1 : 0)), own);
  if (!verdict.is_ok()) {
    if (writes && is_in_transaction()) fail_(verdict.message);
    return {std::move(verdict)};
  }
  has_checked_version_ = true;
  return {{}, std::move(results.at(writes ? 0 : 1))};
}

Verdict NameGuard::check_version(const std::string& version, const Names& own) {
  if (!version.empty() && version == known_->schema_version &&
      database_.cluster.id() == known_->cluster_id)
    return {};
  if (Verdict read = read_names(); !read.is_ok()) return read;
  return check_schema(*known_, own);
}

Response NameGuard::send(const client::Statement& statement) {
  Response response;
  response.verdict = send_({&statement, 1}, [&](client::StatementResult&& result) {
    response.result = std::move(result);
  });
  return response;
}

// The version is read first, so the names are never older than it.
Verdict NameGuard::read_names() {
  std::vector<client::StatementResult> results;
  Verdict verdict =
      send_(std::array{version_query(), client::Statement(kServerNamesQuery),
                       client::Statement(kSchemaQuery)},
            [&](client::StatementResult&& result) { results.push_back(std::move(result)); });
  if (!verdict.is_ok()) return verdict;
  ClusterNames names{database_.cluster.id(), version_in(results.at(0)), {local_time_name()}, {}};
  verdict = for_each_pair(results.at(1).rows, [&](const auto& kind, const auto& text) {
    names.on_server.insert({kind, bare_name(text)});
  });
  if (!verdict.is_ok()) return verdict;
  verdict = for_each_pair(results.at(2).rows, [&](const auto& object, const auto& sql) {
    for (const Name& name : names_used(sql, false)) names.in_schema.try_emplace(name, object);
  });
  if (!verdict.is_ok()) return verdict;
  known_ = std::make_shared<const ClusterNames>(std::move(names));
  // After a rollback, another change of the schema would get the same version.
  if (may_have_changed_schema_) return {};
  const auto lock = lock_process();
  database_.names = known_;
  return {};
}

}  // namespace lockstep::library
