#include "sim/apptest/app/commit_watch.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.h"
#include "wire/command.h"

namespace lockstep::sim {
namespace {

// A write is attributed to one of this many newest requests.
constexpr std::ptrdiff_t kCandidatesMax = 1'000;

bool may_commit(const RequestRecord& request, const StatementsSummary& statements) {
  if (request.access.leaves_transaction == false) return !request.access.rolls_back;
  return request.transaction == 0 && request.access.work_shape == statements.access.work_shape;
}

// Whether the statements can all have come from this request.
bool may_hold_all(const RequestRecord& request, const StatementsSummary& statements) {
  const SqlAccess& own = request.access;
  return (request.transaction == 0 || request.transaction == request.id) &&
         own.work_shape == statements.access.work_shape &&
         own.leaves_transaction.has_value() == statements.access.leaves_transaction.has_value();
}

// An empty commit is still open when the write that has waited for it is proposed.
bool is_better_match(const RequestRecord& older, const RequestRecord& newer,
                     const StatementsSummary& statements) {
  if (newer.may_commit_empty) return may_hold_all(older, statements);
  return !may_commit(newer, statements) && may_commit(older, statements);
}

// If not, the entry holds at most the request's key and its errors.
bool has_effect(std::string_view command, const sql::CommandResult& result) {
  if (result.first_done != LogIndex{}) return false;
  if (std::ranges::none_of(result.statements, sql::failed)) return true;
  const auto decoded = wire::decode_command(command);
  return decoded && !decoded->transaction && !std::ranges::all_of(result.statements, sql::failed);
}

}  // namespace

RequestRecord* find_request(Journal& journal, std::uint64_t id) {
  if (journal.empty() || id < journal.front().id || id > journal.back().id) return nullptr;
  return &journal[id - journal.front().id];
}

CommitWatch::CommitWatch(World& world, Journal& journal, std::vector<SqlInvariant> invariants,
                         bool keeps_history)
    : world_(world),
      journal_(journal),
      checker_(std::move(invariants)),
      keeps_history_(keeps_history) {
  world.on_start = [this](std::size_t /*machine*/, node::NodeOptions& options) {
    options.write_observer = [this](raft::Position at, std::string_view command,
                                    const sql::CommandResult& result,
                                    const sql::GeneratedKeys& /*reserved*/) {
      if (wire::is_of_kind(command, wire::CommandKind::strong_read)) return;
      proposed(at, {std::string(command)}, false, has_effect(command, result));
    };
    options.streams.observer = [this](raft::Position at,
                                      const std::vector<sql::ObservedStatement>& statements) {
      std::vector<std::string> commands;
      commands.reserve(statements.size());
      for (const sql::ObservedStatement& each : statements) commands.push_back(each.command);
      // An entry without statements looks up a key, and may store the fence of a lost stream.
      proposed(at, commands, true, !commands.empty());
    };
  };
}

// A command does not name its request. The best match is an open request with the same statements,
// which may have been proposed in an earlier term, because a node sends it again to the new leader.
// Failing that, as for Hrana and SQL dumps, it is the newest open request of the right protocol,
// preferably one that commits.
void CommitWatch::proposed(raft::Position at, const std::vector<std::string>& commands,
                           bool of_stream, bool may_change) {
  StatementsSummary summary = summarize_commands(commands);
  RequestRecord* best = nullptr;
  for (RequestRecord& each : journal_ | std::views::reverse | std::views::take(kCandidatesMax)) {
    const bool may_be_proposed =
        !each.is_proposed || (each.proposed_in < at.term.value && each.committed_at == 0);
    if (each.outcome || !each.place || !may_be_proposed || (of_stream && !each.is_hrana)) continue;
    if (each.fingerprint == 0 && (best == nullptr || is_better_match(each, *best, summary)))
      best = &each;
    if (each.fingerprint != summary.fingerprint) continue;
    best = &each;
    break;
  }
  if (best == nullptr) return;
  const bool is_repeated = std::exchange(best->is_proposed, true);
  best->proposed_in = at.term.value;
  best->fingerprint = summary.fingerprint;
  best->shape = summary.shape;
  if (best->sql.empty()) best->sql = std::move(summary.sql);
  if (may_change) proposals_.emplace(std::pair(at.index, at.term), best->id);
  if (on_proposed && !is_repeated) on_proposed(*best);
}

void CommitWatch::poll() {
  for (std::size_t i = 0; i < world_.size(); ++i) {
    if (!world_.machine(i).running()) continue;
    const raft::Core& core = world_.machine(i).node().core();
    while (committed_ < core.commit()) {
      const auto term = core.term_at(committed_.next());
      const raft::Entry* entry =
          term ? world_.wire_oracle().entry(committed_.next(), *term) : nullptr;
      CHECK(entry != nullptr);  // A majority has written it, and the oracle sees every write.
      commit(*entry);
      world_.wire_oracle().drop_entries(committed_);
    }
  }
}

void CommitWatch::commit(const raft::Entry& entry) {
  committed_ = entry.index;
  const auto end = proposals_.lower_bound({committed_.next(), Term{}});
  for (auto each = proposals_.begin(); each != end; each = proposals_.erase(each)) {
    RequestRecord* const request = find_request(journal_, each->second);
    if (request != nullptr && !request->is_refused &&
        each->first == std::pair(entry.index, entry.term) && changes_database(entry))
      request->committed_at = entry.index.value;
  }
  if (keeps_history_) history_.add(entry);
  if (!violation_) note(checker_.apply(entry));
}

void CommitWatch::start_from(LogIndex index, const std::function<std::string()>& file) {
  committed_ = index;
  history_.start_from(file);
  if (checker_.has_invariants()) note(checker_.start_from(file()));
}

void CommitWatch::note(std::optional<BrokenInvariant> broken) {
  if (!broken) return;
  violated_invariant_ = std::move(broken->name);
  violation_ = {.rule = std::string(Rule("SQL invariant violated").name()),
                .text = std::move(broken->text),
                .when = world_.now()};
}

}  // namespace lockstep::sim
