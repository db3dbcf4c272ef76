#include "sim/oracles/raft_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "sim/oracles/majority.h"

namespace lockstep::sim {

RaftOracle::RaftOracle(Violations& violations, std::vector<std::string> names)
    : violations_(violations), names_(std::move(names)), seen_(names_.size()) {}

void RaftOracle::report(TimePoint now, PlacedRule rule, std::size_t number, std::string text) {
  violations_.report(now, rule, names_[number] + ": " + text);
}

void RaftOracle::recovered(TimePoint now, std::size_t number, const node::Node& node) {
  Seen& seen = seen_[number];
  const raft::Core& core = node.core();
  seen.role = raft::Role::follower;
  seen.term = core.term();
  seen.membership_index = core.membership_index();
  seen.membership = core.membership();
  seen.durable = core.durable_index();
  seen.applied = node.applied();
  // Everything that is known to be committed is compared anew: the log was read from the disk.
  const std::uint64_t first = core.first_index().value;
  seen.commit = LogIndex{first == 0 ? 0 : first - 1};
  on_commit(now, number, core);
  check_base(now, number, core);
}

// What stands where the log begins came from a segment's header, a manifest or an image: it must be
// what the entries before it had made.
void RaftOracle::check_base(TimePoint now, std::size_t number, const raft::Core& core) {
  const LogIndex base{core.first_index().value - 1};
  const auto after = memberships_.upper_bound(base);
  if (after == memberships_.begin() || recovery_allowed_ || base < recovered_at_) return;
  const auto& [index, committed] = *std::prev(after);
  violations_.judged("membership differs from the log");
  const raft::Membership& found = core.membership_at(base);
  if (found == committed) return;
  report(now, "membership differs from the log", number,
         fmt::format("its log starts after index {} with {} members, which differ from the {} "
                     "members committed at index {}",
                     base.value, found.members.size(), committed.members.size(), index.value));
}

// Who knows that an index is committed knows the same newest change of members up to there as all
// others: not one that was cut off its log, nor one less.
void RaftOracle::check_change(TimePoint now, std::size_t number, const raft::Core& core) {
  const auto after = memberships_.upper_bound(core.commit());
  if (after == memberships_.begin() || recovery_allowed_ || core.commit() < recovered_at_) return;
  const LogIndex newest = std::prev(after)->first;
  const LogIndex known = core.membership_index_at(core.commit());
  const bool compacted = newest < core.first_index() && known < core.first_index();
  violations_.judged("membership differs from the log");
  if (known == newest || compacted) return;
  report(now, "membership differs from the log", number,
         fmt::format(
             "at commit index {} it uses the membership of entry {}; expected that of entry {}",
             core.commit().value, known.value, newest.value));
}

// Those of the entries behind `after` that are committed.
void RaftOracle::note_memberships(TimePoint now, std::size_t number, const raft::Core& core,
                                  LogIndex after) {
  std::vector<LogIndex> found;
  LogIndex at = core.commit();
  while (at > after && at >= core.first_index()) {
    const LogIndex index = core.membership_index_at(at);
    if (index <= after || index < core.first_index()) break;
    found.push_back(index);
    at = LogIndex{index.value - 1};
  }
  for (const LogIndex index : std::views::reverse(found)) {
    const raft::Membership& members = core.membership_at(index);
    if (memberships_.emplace(index, members).second) check_places(now, number, index, members);
  }
}

void RaftOracle::removed(TimePoint now, const NodeId& id, LogIndex asked) {
  if (recovery_allowed_) return;
  violations_.judged("acknowledged removal not committed");
  for (const auto& [index, members] : std::views::reverse(memberships_)) {
    if (members.find(id) == nullptr) return;
    if (index <= asked) break;
  }
  violations_.report(now, "acknowledged removal not committed",
                     fmt::format("the removal of {} succeeded, but every membership committed "
                                 "since the request (index {}) contains it",
                                 id.value, asked.value));
}

// Whoever knows of the newer place heeds nobody who is in the older one.
void RaftOracle::check_places(TimePoint now, std::size_t number, LogIndex index,
                              const raft::Membership& members) {
  if (recovery_allowed_ || index <= recovered_at_) return;
  violations_.judged("member incarnation decreased");
  for (const raft::Member& member : members.members) {
    Place& newest = places_[member.id];
    if (index < newest.at) continue;
    if (!raft::at_least_as_up_to_date(member.since, newest.since))
      report(now, "member incarnation decreased", number,
             fmt::format("member {} has incarnation {} in entry {}, but had the newer incarnation "
                         "{} in entry {}",
                         member.id.value, member.since.index.value, index.value,
                         newest.since.index.value, newest.at.value));
    newest = {.at = index, .since = member.since};
  }
}

void RaftOracle::after_step(TimePoint now, std::size_t number, const node::Node& node) {
  Seen& seen = seen_[number];
  const raft::Core& core = node.core();
  for (const Rule rule : {Rule("term decreased"), Rule("applied index decreased"),
                          Rule("entry applied before commit"), Rule("commit index decreased")})
    violations_.judged(rule);
  if (core.term() < seen.term) {
    report(now, "term decreased", number,
           fmt::format("the term fell from {} to {}", seen.term.value, core.term().value));
  }
  if (node.applied() < seen.applied) {
    report(now, "applied index decreased", number,
           fmt::format("the applied index fell from {} to {}", seen.applied.value,
                       node.applied().value));
  }
  if (node.applied() > core.commit()) {
    report(now, "entry applied before commit", number,
           fmt::format("applied index {}, but its commit index is only {}", node.applied().value,
                       core.commit().value));
  }
  seen.durable = core.durable_index();
  seen.applied = node.applied();
  const bool led_before = seen.role == raft::Role::leader && seen.term == core.term();
  if (core.role() == raft::Role::leader && !led_before) on_leader(now, number, core);
  const LogIndex commit_before = seen.commit;
  if (core.commit() != seen.commit) on_commit(now, number, core);
  if (led_before && core.role() == raft::Role::leader && core.commit() > commit_before) {
    on_leader_commit(now, number, core);
  }
  seen.role = core.role();
  seen.term = core.term();
  if (core.membership_index() != seen.membership_index) {
    on_membership(now, number, core);
    seen.membership_index = core.membership_index();
    seen.membership = core.membership();
  }
}

// A node must use the newest membership in its log, committed or not.
std::string RaftOracle::ignored_membership(const raft::Core& core) const {
  for (const auto& [index, members] : std::views::reverse(memberships_)) {
    if (index <= core.membership_index()) break;
    if (core.term_at(index) != committed_[index.value - 1].term) continue;
    return fmt::format(
        ". It uses the membership of entry {} (its commit index is {}), although its log holds a "
        "newer one in entry {}",
        core.membership_index().value, core.commit().value, index.value);
  }
  return "";
}

// [Election Safety] and [Leader Completeness].
void RaftOracle::on_leader(TimePoint now, std::size_t number, const raft::Core& core) {
  violations_.judged("two leaders in one term");
  const auto [found, fresh] = leaders_.emplace(core.term(), number);
  if (!fresh && found->second != number) {
    report(now, "two leaders in one term", number,
           fmt::format("became leader although {} is already the leader of term {}{}",
                       names_[found->second], core.term().value, ignored_membership(core)));
  }
  for (std::uint64_t i = std::max<std::uint64_t>(core.first_index().value, 1);
       i <= committed_.size(); ++i) {
    const Committed& known = committed_[i - 1];
    // Only what was committed in an earlier term: this leader may have been elected long ago, by
    // votes that came late.
    if (known.term == Term{} || known.seen_term >= core.term()) continue;
    violations_.judged("leader lacks a committed entry");
    if (core.term_at(LogIndex{i}) == known.term) continue;
    report(
        now, "leader lacks a committed entry", number,
        fmt::format("became leader of term {} without the committed entry at index {} (term {}){}",
                    core.term().value, i, known.term.value, ignored_membership(core)));
    return;
  }
}

// [Log Matching] and [State Machine Safety], for committed entries.
void RaftOracle::on_commit(TimePoint now, std::size_t number, const raft::Core& core) {
  Seen& seen = seen_[number];
  if (core.commit() < seen.commit) {
    report(
        now, "commit index decreased", number,
        fmt::format("the commit index fell from {} to {}", seen.commit.value, core.commit().value));
    return;
  }
  note_memberships(now, number, core, seen.commit);
  if (committed_.size() < core.commit().value) committed_.resize(core.commit().value);
  for (std::uint64_t i = seen.commit.value + 1; i <= core.commit().value; ++i) {
    const auto term = core.term_at(LogIndex{i});
    if (!term) continue;  // Legal: compacted already.
    Committed& known = committed_[i - 1];
    if (known.term == Term{}) known = {.term = *term, .seen_term = core.term()};
    violations_.judged("committed entry changed");
    if (known.term == *term) continue;
    report(now, "committed entry changed", number,
           fmt::format(
               "committed index {} with term {}, but that index was already committed with term {}",
               i, term->value, known.term.value));
    return;
  }
  seen.commit = core.commit();
  check_change(now, number, core);
}

// A leader commits by counting durable replicas of its own term only (3.6.2, and 4.1 for who is
// counted).
void RaftOracle::on_leader_commit(TimePoint now, std::size_t number, const raft::Core& core) {
  violations_.judged("old-term entry committed by counting");
  violations_.judged("entry committed without a quorum");
  violations_.judged("removed leader did not step down");
  const bool removed = core.membership_index() <= core.commit() &&
                       !core.membership().is_voter(NodeId{names_[number]});
  if (removed && !recovery_allowed_)
    report(
        now, "removed leader did not step down", number,
        fmt::format(
            "is still committing as leader although committed entry {} removed it from the voters",
            core.membership_index().value));
  if (core.term_at(core.commit()) != core.term()) {
    report(now, "old-term entry committed by counting", number,
           fmt::format("as leader of term {} it advanced the commit index to {}, an entry of an "
                       "earlier term (Raft section 5.4.2)",
                       core.term().value, core.commit().value));
    return;
  }
  // The step may have counted before it changed the membership.
  const raft::Membership& before = seen_[number].membership;
  const raft::Membership& after = core.membership();
  if (holders(after, core.commit()) >= majority_of(after)) return;
  if (holders(before, core.commit()) >= majority_of(before)) return;
  std::string durable;
  for (std::size_t i = 0; i < names_.size(); ++i)
    if (const raft::Member* member = after.find(NodeId{names_[i]}))
      durable += fmt::format("{}{}{} {}", durable.empty() ? "" : ", ", names_[i],
                             member->voter ? "" : " (a learner)", seen_[i].durable.value);
  report(now, "entry committed without a quorum", number,
         fmt::format("committed index {}, which is durable on only {} of {} voters; expected {}. "
                     "The logs are durable up to: {}",
                     core.commit().value, holders(after, core.commit()), after.voter_count(),
                     majority_of(after), durable));
}

// A leader changes the membership only once it has committed an entry of its own term (Ongaro,
// raft-dev 2015): a change that an earlier leader left behind could come to life beside it. And
// only once the change before is committed (4.1).
void RaftOracle::on_membership(TimePoint now, std::size_t number, const raft::Core& core) {
  const bool own = core.role() == raft::Role::leader &&
                   core.membership_index() > seen_[number].membership_index &&
                   core.term_at(core.membership_index()) == core.term();
  if (!own || recovery_allowed_) return;
  violations_.judged("concurrent membership changes");
  violations_.judged("membership change before own-term commit");
  const LogIndex before = core.membership_index_at(LogIndex{core.membership_index().value - 1});
  if (before > core.commit()) {
    report(now, "concurrent membership changes", number,
           fmt::format(
               "the membership changes at indexes {} and {} are both uncommitted (commit index {})",
               before.value, core.membership_index().value, core.commit().value));
  }
  if (core.term_at(core.commit()) == core.term()) return;
  report(now, "membership change before own-term commit", number,
         fmt::format("appended a membership change at index {} before committing an entry of its "
                     "own term {} (commit index {})",
                     core.membership_index().value, core.term().value, core.commit().value));
}

std::size_t RaftOracle::holders(const raft::Membership& membership, LogIndex index) const {
  std::size_t count = 0;
  for (std::size_t i = 0; i < names_.size(); ++i) {
    const bool counts = membership.is_voter(NodeId{names_[i]});
    count += counts && std::max(seen_[i].durable, seen_[i].lost) >= index ? 1 : 0;
  }
  return count;
}

}  // namespace lockstep::sim
