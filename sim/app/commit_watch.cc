#include "sim/app/commit_watch.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.h"
#include "wire/command.h"

namespace lockstep::sim {
namespace {

// A write is attributed to one of this many newest requests.
constexpr std::ptrdiff_t kCandidatesMax = 1'000;

}  // namespace

RequestRecord* find_request(Journal& journal, std::uint64_t id) {
  if (journal.empty() || id < journal.front().id || id > journal.back().id) return nullptr;
  return &journal[id - journal.front().id];
}

CommitWatch::CommitWatch(World& world, Journal& journal, std::vector<SqlInvariant> invariants)
    : world_(world), journal_(journal), checker_(std::move(invariants)) {
  world.on_start = [this](std::size_t /*machine*/, node::NodeOptions& options) {
    options.write_observer = [this](raft::Position at, std::string_view command,
                                    const sql::CommandResult& result,
                                    const sql::GeneratedKeys& /*reserved*/) {
      if (wire::is_of_kind(command, wire::CommandKind::strong_read)) return;
      proposed(at, {std::string(command)}, false, result.first_done == LogIndex{});
    };
    options.streams.observer = [this](raft::Position at,
                                      const std::vector<sql::ObservedStatement>& statements) {
      std::vector<std::string> commands;
      commands.reserve(statements.size());
      for (const sql::ObservedStatement& each : statements) commands.push_back(each.command);
      proposed(at, commands, true, true);
    };
  };
}

// A command does not name its request. The best match is an open request with the same statements,
// which may have been proposed in an earlier term, because a node sends it again to the new leader.
// Failing that, as for Hrana and SQL dumps, it is the newest open request of the right protocol.
void CommitWatch::proposed(raft::Position at, const std::vector<std::string>& commands,
                           bool of_stream, bool may_change) {
  StatementsSummary summary = summarize_commands(commands);
  RequestRecord* best = nullptr;
  for (RequestRecord& each : journal_ | std::views::reverse | std::views::take(kCandidatesMax)) {
    const bool may_be_proposed =
        !each.is_proposed || (each.proposed_in < at.term.value && each.committed_at == 0);
    if (each.outcome || !each.place || !may_be_proposed || (of_stream && !each.is_hrana)) continue;
    if (best == nullptr && each.fingerprint == 0) best = &each;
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
    if (request != nullptr && each->first == std::pair(entry.index, entry.term) &&
        changes_database(entry))
      request->committed_at = entry.index.value;
  }
  if (!violation_) note(checker_.apply(entry));
}

void CommitWatch::start_from(LogIndex index, const std::function<std::string()>& file) {
  committed_ = index;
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
