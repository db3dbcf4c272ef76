#include "node/health/comparison.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kInterval{"hash_check_interval", seconds(2)};
constexpr Tunable<std::size_t> kRecentMax{"hash_check_recent_hashes", 256};
constexpr Tunable<std::size_t> kMarksMax{"hash_check_marked_hashes", 64};
// A voter that answers late must not stop the others.
constexpr unsigned kUndecidedMax = 2;
// An ask names two points; a frame that names many is nobody's.
constexpr std::size_t kPointsMax = 8;

void keep(std::map<LogIndex, std::uint64_t>& points, LogIndex index, std::uint64_t hash,
          std::size_t max) {
  points[index] = hash;
  if (points.size() > max) points.erase(points.begin());
}

wire::HashPoint newest_of(const std::map<LogIndex, std::uint64_t>& points) {
  if (points.empty()) return {};
  return {points.rbegin()->first, points.rbegin()->second};
}

}  // namespace

Comparison::Comparison(const env::Env& env, NodeId self, std::uint32_t run, std::uint64_t mark,
                       Consensus& consensus, Listener listener)
    : self_(std::move(self)),
      mark_(mark),
      consensus_(consensus),
      listener_(std::move(listener)),
      last_round_(std::uint64_t{run} << 32),
      ticker_(env, kInterval(), [this] { look(); }) {
  CHECK(mark_ > 0);
}

void Comparison::start() {
  ticker_.start();
}

void Comparison::applied(LogIndex index, std::uint64_t hash) {
  keep(recent_, index, hash, kRecentMax());
  if (index.value % mark_ == 0) keep(marks_, index, hash, kMarksMax());
}

std::optional<std::uint64_t> Comparison::at(LogIndex index) const {
  for (const Points* points : {&recent_, &marks_})
    if (const auto found = points->find(index); found != points->end()) return found->second;
  return std::nullopt;
}

wire::HashPoint Comparison::newest() const {
  return newest_of(recent_);
}

wire::HashPoint Comparison::newest_mark() const {
  return newest_of(marks_);
}

// The leader's two points: one at which others stand too if little is written, and one at which
// they have all stood if much is.
void Comparison::look() {
  if (damaged_) return;
  if (stuck_) return ask_how_far();
  const bool leads = consensus_.core().role() == raft::Role::leader;
  // One that was begun in between gets its time, too.
  if (!leads && round_.id != 0 && !std::exchange(round_.was_looked_at, true)) return;
  judge_round();
  round_ = {};
  if (damaged_ || !leads) return;
  begin_round({newest_mark(), newest()});
}

void Comparison::stuck_at(LogIndex index, std::string why) {
  stuck_ = Stuck{.index = index, .why = std::move(why), .round = ++last_round_};
  ask_how_far();
}

// An ask without points is answered with the newest one.
void Comparison::ask_how_far() {
  const wire::HashAsk ask{.round = stuck_->round, .points = {}, .judged = {}, .votes = {}};
  for (const auto& member : consensus_.committed_membership().members)
    if (member.id != self_ && member.voter) consensus_.post(member.id, ask);
}

void Comparison::on_how_far(const NodeId& from, LogIndex applied) {
  const raft::Membership& members = consensus_.committed_membership();
  if (applied >= stuck_->index) stuck_->passed.insert(from);
  std::erase_if(stuck_->passed, [&](const NodeId& id) { return !members.is_voter(id); });
  if (stuck_->passed.size() < members.quorum()) return;
  damaged_ = true;
  listener_.damaged("the database of node " + self_.value +
                    " differs from the majority's: " + stuck_->why);
}

void Comparison::begin_round(std::vector<wire::HashPoint> points) {
  std::erase_if(points, [](const wire::HashPoint& point) { return point.index == LogIndex{}; });
  if (points.empty()) return;
  round_.id = ++last_round_;
  for (const wire::HashPoint& point : points) {
    auto& votes = round_.votes[point.index];
    if (const auto own = at(point.index)) votes[self_] = *own;
  }
  const wire::HashAsk ask{.round = round_.id,
                          .points = std::move(points),
                          .judged = std::exchange(judged_, {}),
                          .votes = std::exchange(votes_, {})};
  for (const auto& member : consensus_.core().membership().members)
    if (member.id != self_) consensus_.post(member.id, ask);
}

// What is told is the index at which somebody differs, or else the one that most know of.
void Comparison::judge_round() {
  if (round_.id == 0) return;
  const auto differ = [](const auto& votes) {
    return std::ranges::any_of(
        votes, [&](const auto& vote) { return vote.second != votes.begin()->second; });
  };
  const auto weight = [&](const auto& entry) {
    return std::pair(differ(entry.second), entry.second.size());
  };
  const auto best = std::ranges::max_element(round_.votes, {}, weight);
  if (best == round_.votes.end()) return;
  const LogIndex index = best->first;
  const Votes votes(best->second.begin(), best->second.end());
  if (consensus_.core().role() == raft::Role::leader) {
    judged_ = index;
    votes_ = votes;
  }
  conclude(index, votes);
}

// What somebody tells of others. That all is well is welcome; the rest this node finds out itself.
void Comparison::hear(LogIndex index, const Votes& votes) {
  const auto own = at(index);
  const Verdict verdict = judge(votes, consensus_.committed_membership(), own);
  if (verdict == Verdict::unknown || verdict == Verdict::equal) return conclude(index, votes);
  if (round_.id == 0) begin_round({{index, own.value_or(0)}, newest_mark(), newest()});
}

void Comparison::on_ask(const NodeId& from, const wire::HashAsk& ask) {
  if (damaged_ || ask.points.size() > kPointsMax) return;
  if (consensus_.core().membership().find(from) == nullptr) return;
  const bool again = std::exchange(last_heard_, {from, ask.round}) == std::pair(from, ask.round);
  if (ask.judged != LogIndex{} && !again) hear(ask.judged, ask.votes);
  if (LOCKSTEP_BUG(leader_is_right)) believe(ask.points);
  if (damaged_) return;
  wire::HashReply reply{.round = ask.round, .points = {}};
  for (const wire::HashPoint& point : ask.points)
    if (const auto hash = at(point.index)) reply.points.push_back({point.index, *hash});
  if (ask.points.empty()) reply.points.push_back(newest());
  if (!reply.points.empty()) consensus_.post(from, reply);
}

// The switchable bug: whoever differs from the leader is wrong.
void Comparison::believe(const std::vector<wire::HashPoint>& points) {
  const auto& members = consensus_.committed_membership().members;
  for (const wire::HashPoint& point : points) {
    Votes votes;
    for (const auto& member : members) votes.emplace_back(member.id, point.hash);
    if (!damaged_) conclude(point.index, votes);
  }
}

void Comparison::on_reply(const NodeId& from, const wire::HashReply& reply) {
  if (!damaged_ && stuck_ && reply.round == stuck_->round && reply.points.size() == 1)
    return on_how_far(from, reply.points.front().index);
  if (damaged_ || reply.round != round_.id || reply.points.size() > kPointsMax) return;
  if (consensus_.core().membership().find(from) == nullptr) return;
  for (const wire::HashPoint& point : reply.points)
    if (const auto asked = round_.votes.find(point.index); asked != round_.votes.end())
      asked->second[from] = point.hash;
  if (consensus_.core().role() == raft::Role::leader) return;
  // Whoever is wrong need not wait for the rest.
  for (const auto& [index, hashes] : round_.votes) {
    const Votes votes(hashes.begin(), hashes.end());
    if (judge(votes, consensus_.committed_membership(), at(index)) == Verdict::damaged)
      return conclude(index, votes);
  }
}

Comparison::Verdict Comparison::judge(const Votes& votes, const raft::Membership& members,
                                      std::optional<std::uint64_t> own) {
  std::map<std::uint64_t, std::size_t> counts;
  std::set<NodeId> counted;
  for (const auto& [node, hash] : votes)
    if (members.is_voter(node) && counted.insert(node).second) ++counts[hash];
  for (const auto& [hash, count] : counts) {
    if (count <= members.voter_count() / 2) continue;
    if (!own) return Verdict::unknown;
    return *own == hash ? Verdict::equal : Verdict::damaged;
  }
  return counts.size() > 1 ? Verdict::undecided : Verdict::unknown;
}

void Comparison::conclude(LogIndex index, const Votes& votes) {
  const auto own = at(index);
  const auto& members = consensus_.committed_membership();
  const Verdict verdict = judge(votes, members, own);
  if (verdict == Verdict::unknown) return;
  last_.index = index;
  last_.verdict = verdict;
  undecided_ = verdict == Verdict::undecided ? undecided_ + 1 : 0;
  switch (verdict) {
    case Verdict::unknown:
      return;
    case Verdict::equal:
      ++last_.rounds;
      return set_doubt("");
    case Verdict::damaged:
      damaged_ = true;
      return listener_.damaged("the database of node " + self_.value + " at index " +
                               to_string(index) +
                               " differs from the majority's (hashes: " + votes_text(votes) + ")");
    case Verdict::undecided:
      if (undecided_ < kUndecidedMax) return;
      return set_doubt("the replicas' databases at index " + to_string(index) +
                       " differ and no hash has a majority (" + votes_text(votes) +
                       "), so no node serves requests. If a voter is down, start it. Otherwise "
                       "decide which node's data to keep, transfer leadership to it, remove the "
                       "others (DELETE /remove), and join them again with empty data directories");
  }
}

void Comparison::set_doubt(std::string text) {
  const bool same = text.empty() == in_doubt_.empty();
  in_doubt_ = std::move(text);
  if (!same) listener_.doubt_changed();
}

std::string Comparison::votes_text(const Votes& votes) const {
  std::string text;
  for (const auto& [node, hash] : votes)
    text += (text.empty() ? "node " : ", node ") + node.value + ": " + hex_of(hash);
  return text;
}

}  // namespace lockstep::node
