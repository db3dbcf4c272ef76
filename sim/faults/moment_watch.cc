#include "sim/faults/moment_watch.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/hash.h"

namespace lockstep::sim {
namespace {

// A retry of an older request is taken for a first attempt.
constexpr std::size_t kCommitsRemembered = 128;
// A follower whose log lacks this many committed entries has to catch up.
constexpr std::uint64_t kCatchUpEntries = 3;

// In the order of Moment.
constexpr std::array kMomentTriggers = {
    Trigger::start,    Trigger::repair, Trigger::stop,          Trigger::forced_recovery,
    Trigger::transfer, Trigger::retry,  Trigger::store_request, Trigger::store_write};

std::optional<std::string_view> idempotency_key_of(const api::Request& request) {
  for (const auto& [name, value] : request.headers)
    if (name == "idempotency-key") return value;
  return std::nullopt;
}

bool continues_stream(const api::Request& request) {
  return request.body.contains(R"("baton":")") || request.body.contains(R"("baton": ")");
}

// What all attempts of a commit have in common. Other requests have no identity.
std::optional<std::uint64_t> commit_identity(const api::Request& request) {
  if (const auto key = idempotency_key_of(request)) return hash64(*key);
  if (!request.target.starts_with("/v2/") && !request.target.starts_with("/v3/"))
    return std::nullopt;
  const std::string_view body = request.body;
  for (const std::string_view word : {"\"COMMIT", "\"commit", "\"END"})
    if (body.contains(word)) return hash64(body);
  return std::nullopt;
}

}  // namespace

MomentWatch::MomentWatch(World& world, Report report)
    : world_(world), report_(std::move(report)), nodes_(world.size()) {
  world_.trace().watch_moments(
      [this](Moment moment, std::size_t node, std::optional<std::size_t> peer) {
        // Other clusters use the same object store.
        if (node < world_.size())
          report_(kMomentTriggers.at(static_cast<std::size_t>(moment)), node, peer);
      });
  world_.on_request.listen(std::bind_front(&MomentWatch::on_request, this));
  world_.on_step.listen([this](const Machine& machine) { after_step(machine); });
}

void MomentWatch::on_request(std::size_t node, const api::Request& request) {
  const auto identity = commit_identity(request);
  if (!identity) return;
  const auto leader = world_.leader();
  const auto peer = leader == node ? std::nullopt : leader;
  if (std::ranges::find(commits_, *identity) != commits_.end())
    return report_(Trigger::retry, node, peer);
  commits_.push_back(*identity);
  if (commits_.size() > kCommitsRemembered) commits_.pop_front();
  report_(Trigger::commit, node, peer);
  if (peer && idempotency_key_of(request) && continues_stream(request))
    report_(Trigger::keyed_commit, node, peer);
}

void MomentWatch::after_step(const Machine& machine) {
  const std::size_t node = machine.number();
  const std::size_t proposals = world_.write_oracle().stream_proposals().size();
  if (std::exchange(proposals_, proposals) != proposals)
    report_(Trigger::commit_proposed, node, std::nullopt);
  const raft::Core& core = machine.node().core();
  NodeState& state = nodes_[node];
  if (state.incarnation != machine.starts())
    state = {.incarnation = machine.starts(), .term = core.term(), .last_index = core.last_index()};
  if (std::exchange(state.term, core.term()) != core.term() && core.role() == raft::Role::candidate)
    report_(Trigger::campaign, node, std::nullopt);
  const LogIndex before = std::exchange(state.last_index, core.last_index());
  if (before < core.last_index()) log_grew(node, before, core.last_index());
}

// A catch-up is reported once, at its first entries.
void MomentWatch::log_grew(std::size_t node, LogIndex from, LogIndex to) {
  const auto leader = world_.leader();
  if (!leader || *leader == node) return;
  const LogIndex committed = world_.machine(*leader).node().core().commit();
  bool& is_catching_up = nodes_[node].is_catching_up;
  const bool begins = !is_catching_up && from + kCatchUpEntries <= committed;
  is_catching_up = (is_catching_up || begins) && to < committed;
  if (begins) report_(Trigger::catch_up, node, leader);
}

}  // namespace lockstep::sim
