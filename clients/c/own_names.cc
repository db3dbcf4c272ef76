#include "own_names.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/text/sql_tokens.h"
#include "name_queries.h"
#include "process.h"

namespace lockstep::library {

// Which of a process's names a cluster has, and which of those its schema uses.
struct ClusterNames {
  std::string cluster_id;
  std::string schema_version;  // It is "" unless the schema is known to be a committed one.
  Names asked;
  Names on_server = {};
  std::vector<std::string> possible_users = {};  // The SQL of the rows of possible_users_query().
  std::map<Name, std::string> in_schema = {};    // With the first of those objects that uses each.
};

namespace {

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

// A response names the version without adding it to what the transaction has read.
std::string named_version(const client::Stream& stream) {
  const std::optional<std::int64_t> version = stream.schema_version();
  return version ? std::to_string(*version) : "";
}

Verdict refuse_name(const std::string& user, const Name& name) {
  const std::string problem = name == local_time_name()
                                  ? "'localtime' or 'utc', but this process is not in UTC, and a "
                                    "Lockstep cluster always is. Run it with TZ=UTC"
                                  : "the " + name.kind + ' ' + name.text +
                                        ", which this program has defined, but a Lockstep cluster "
                                        "would use its own. Remove the definition";
  return cluster_error(
      user + " uses " + problem +
      ", or accept the cluster's results with the option server_functions=" + name.text +
      " after the addresses. Those can differ without an error" +
      (name.text == "regexp"
           ? ". For example, a pattern with PHP's delimiters, such as /a/i, finds nothing"
           : ""));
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
    has_checked_transaction_ = false;
    known_.reset();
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
  if (statement.runs_alone || has_checked_transaction_) return send(statement);
  if (!writes || is_in_transaction()) return run_with_check(statement, own);
  // This write commits at once, so the check must precede it. A query in the same request would
  // keep the write from sharing a log entry.
  if (!has_any(known_->on_server, own)) return send(statement);
  Response checked = send(check_query());
  if (checked.verdict.is_ok()) checked.verdict = check_result(checked.result, own);
  return checked.verdict.is_ok() ? send(statement) : Response{std::move(checked.verdict)};
}

// A refusal never rests on old facts, and neither does a statement that uses one of the names,
// because the nodes may have got an extension with that name.
Verdict NameGuard::check_before(const Request& request, const Names& own) {
  if (!known_) {
    const auto lock = lock_process();
    known_ = database_.names;
  }
  const Names used = names_used(request.statement.sql, request.has_zone_argument);
  if (known_ && std::ranges::includes(known_->asked, own) && !has_any(used, own) &&
      check_schema(*known_, own).is_ok())
    return {};
  if (Verdict checked = check_anew(own); !checked.is_ok()) return checked;
  for (const Name& name : own)
    if (used.contains(name) && known_->on_server.contains(name))
      return refuse_name("the statement", name);
  return {};
}

// The statement can still be withheld afterwards: it only reads, or its transaction is open. A read
// comes last, because only then is a large result streamed. A write comes first, because the query
// would otherwise open a snapshot before the transaction has the writer.
Response NameGuard::run_with_check(const client::Statement& statement, const Names& own) {
  const bool writes = statement.kind == client::Statement::Kind::write;
  const auto both =
      writes ? std::array{statement, check_query()} : std::array{check_query(), statement};
  std::vector<client::StatementResult> results;
  Verdict verdict =
      send_(both, [&](client::StatementResult&& result) { results.push_back(std::move(result)); });
  if (!verdict.is_ok()) return {std::move(verdict)};
  verdict = check_result(results.at(writes ? 1 : 0), own);
  if (!verdict.is_ok()) {
    if (writes && is_in_transaction()) fail_(verdict.message);
    return {std::move(verdict)};
  }
  has_checked_transaction_ = true;
  return {{}, std::move(results.at(writes ? 0 : 1))};
}

client::Statement NameGuard::check_query() const {
  if (!is_in_transaction()) return version_query();
  Names missing = known_->asked;
  for (const Name& name : known_->on_server) missing.erase(name);
  return news_query(known_->schema_version, missing, known_->on_server, known_->possible_users);
}

Verdict NameGuard::check_result(client::StatementResult& result, const Names& own) {
  const std::string version = is_in_transaction() ? named_version(stream_) : version_in(result);
  bool is_current = !version.empty() && version == known_->schema_version;
  // Without news, the names are still read for a new version. The query of each later transaction
  // would otherwise have to search the schema.
  if (is_in_transaction()) is_current = result.rows.width() == 0 && (is_current || version.empty());
  return is_current && database_.cluster.id() == known_->cluster_id ? Verdict{} : check_anew(own);
}

Response NameGuard::send(const client::Statement& statement) {
  Response response;
  response.verdict = send_({&statement, 1}, [&](client::StatementResult&& result) {
    response.result = std::move(result);
  });
  return response;
}

// The names of the process's other connections are read too, so that all can share the result.
Verdict NameGuard::check_anew(const Names& own) {
  Names asked = own;
  if (known_) asked.insert(known_->asked.begin(), known_->asked.end());
  if (Verdict read = read_names(std::move(asked)); !read.is_ok()) return read;
  return check_schema(*known_, own);
}

// The version comes with the first request, so the names are never older than it.
Verdict NameGuard::read_names(Names asked) {
  const bool reads_version = !is_in_transaction();
  std::vector<client::Statement> queries;
  if (reads_version) queries.push_back(version_query());
  queries.push_back(server_names_query(asked));
  std::vector<client::StatementResult> results;
  Verdict verdict = send_(
      queries, [&](client::StatementResult&& result) { results.push_back(std::move(result)); });
  if (!verdict.is_ok()) return verdict;
  ClusterNames names{
      .cluster_id = database_.cluster.id(),
      .schema_version = reads_version ? version_in(results.front()) : named_version(stream_),
      .asked = std::move(asked)};
  if (names.asked.contains(local_time_name())) names.on_server.insert(local_time_name());
  verdict = for_each_pair(results.back().rows, [&](const auto& kind, const auto& text) {
    names.on_server.insert({kind, text});
  });
  if (verdict.is_ok() && !names.on_server.empty()) verdict = read_users(names);
  if (!verdict.is_ok()) return verdict;
  known_ = std::make_shared<const ClusterNames>(std::move(names));
  const auto lock = lock_process();
  database_.names = known_;
  return {};
}

Verdict NameGuard::read_users(ClusterNames& names) {
  Response users = send(possible_users_query(names.on_server));
  if (!users.verdict.is_ok()) return users.verdict;
  return for_each_pair(users.result.rows, [&](const auto& object, const auto& sql) {
    names.possible_users.push_back(sql);
    for (const Name& name : names_used(sql, false)) names.in_schema.try_emplace(name, object);
  });
}

}  // namespace lockstep::library
