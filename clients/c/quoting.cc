#include "quoting.h"

#include <array>
#include <utility>

#include "options.h"
#include "process.h"

namespace lockstep::library {
namespace {

// A connection whose options were ignored sends them again after this many statements, because the
// cluster version may have been raised.
constexpr int kStatementsBetweenAttempts = 100;

// A cluster's version never falls, so its acceptance holds for all later connections.
bool is_known_to_accept(const Database& database, const std::string& cluster_id) {
  const auto lock = lock_process();
  return !cluster_id.empty() && database.quoting_cluster_id == cluster_id;
}

client::Statement quoting_pragma(const char* name, bool is_on) {
  return client::Statement(std::string("PRAGMA ") + name + (is_on ? "=1" : "=0"));
}

}  // namespace

Quoting::Quoting(Database& database, client::Stream& stream, SendAll send)
    : database_(database), stream_(stream), send_(std::move(send)) {}

bool Quoting::is_still_valid() {
  return database_.cluster.id() == cluster_id_ &&
         (!was_ignored_ || ++ignored_statements_ < kStatementsBetweenAttempts);
}

Verdict Quoting::apply(const Request& request) {
  using enum client::Statement::Kind;
  const std::pair wanted{request.quotes_strings_in_ddl, request.quotes_strings_in_dml};
  const auto kind = request.statement.kind;
  const bool needs_options = kind == read || kind == write || kind == describe;
  if (!needs_options && kind != begin && kind != begin_deferred) return {};
  if (sent_ == wanted && (wanted == kDefaults || is_still_valid())) return {};
  const std::array settings{quoting_pragma("lockstep_dqs_ddl", wanted.first),
                            quoting_pragma("lockstep_dqs_dml", wanted.second)};
  if (stream_.state() == client::Stream::State::idle &&
      is_known_to_accept(database_, database_.cluster.id())) {
    for (const client::Statement& setting : settings) stream_.set_later(setting);
    was_ignored_ = false;
  } else {
    if (!needs_options) return {};
    sent_.reset();
    if (Verdict verdict = send_now(settings); !verdict.is_ok()) return verdict;
  }
  sent_ = wanted;
  cluster_id_ = database_.cluster.id();
  ignored_statements_ = 0;
  return {};
}

// A server that ignores one of the PRAGMAs returns no column for it.
Verdict Quoting::send_now(std::span<const client::Statement> settings) {
  was_ignored_ = false;
  Verdict verdict = send_(settings, [&](client::StatementResult&& result) {
    was_ignored_ = was_ignored_ || result.columns.empty();
  });
  if (!verdict.is_ok()) return verdict;
  if (was_ignored_) {
    warn_once("this program has turned double-quoted strings off, but the cluster of " +
              database_.path +
              " still accepts them, so it takes a mistyped column name in double quotes for a "
              "string. Upgrade every node, and raise the cluster version to 4");
    return {};
  }
  std::string cluster_id = database_.cluster.id();
  const auto lock = lock_process();
  database_.quoting_cluster_id = std::move(cluster_id);
  return {};
}

}  // namespace lockstep::library
