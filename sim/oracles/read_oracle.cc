#include "sim/oracles/read_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/machine/trace.h"

namespace lockstep::sim {

ReadOracle::ReadOracle(Violations& violations, std::vector<std::string> names)
    : violations_(violations), names_(std::move(names)), known_(names_.size()) {
  for (Knowledge& each : known_) each.answered.resize(names_.size());
}

void ReadOracle::sent(TimePoint now, std::size_t from, std::uint64_t number,
                      const wire::Frame& frame) {
  words_.resize(number + 1);
  const auto* message = std::get_if<raft::Message>(&frame.body);
  if (message != nullptr && std::holds_alternative<raft::AppendReply>(message->body))
    words_[number] = {Word::Kind::follows, now};
  if (const auto* ask = std::get_if<wire::ReadAsk>(&frame.body)) {
    asks_[number] = {.key = {frame.from, ask->id}, .sent = now, .term = ask->term};
    known_[from].asking.push_back(number);
  }
  const auto* reply = std::get_if<wire::ReadReply>(&frame.body);
  // A leader that finds the answer to a forwarded read long names its index instead.
  const auto* piece = std::get_if<wire::Piece>(&frame.body);
  const bool may_name_index = std::holds_alternative<wire::ForwardReply>(frame.body) ||
                              (piece != nullptr && piece->track == wire::Track::requests);
  if (!may_name_index && (reply == nullptr || !reply->granted)) return;
  // What it vouches for is settled after the step, which may have changed the voters.
  words_[number] = {Word::Kind::index, now};
  Grant& grant = known_[from].granted.emplace_back(number, std::nullopt);
  if (reply != nullptr) grant.answers = {frame.to, reply->id};
}

void ReadOracle::arrived(TimePoint now, std::size_t from, std::size_t to, std::uint64_t number) {
  if (number >= words_.size()) return;
  if (const auto ask = asks_.find(number); ask != asks_.end()) {
    Ask& newest = known_[to].asked[ask->second.key];
    if (newest.sent <= ask->second.sent) newest = ask->second;
  }
  const Word& word = words_[number];
  if (word.kind == Word::Kind::follows) answer_arrived(now, from, to, word.of);
  if (word.kind == Word::Kind::index)
    known_[to].confirmed = std::max(known_[to].confirmed, word.of);
}

void ReadOracle::answer_arrived(TimePoint now, std::size_t from, std::size_t to, TimePoint sent) {
  known_[to].answered[from] = std::max(known_[to].answered[from], sent);
  count(now, to);
}

void ReadOracle::count(TimePoint now, std::size_t number) {
  Knowledge& known = known_[number];
  known.answered[number] = now;
  for (const std::size_t voter : known.voters) {
    const TimePoint time = known.answered[voter];
    if (time <= known.confirmed) continue;
    const auto since = [&](std::size_t other) { return known.answered[other] >= time; };
    if (2 * std::ranges::count_if(known.voters, since) > std::ssize(known.voters))
      known.confirmed = time;
  }
}

void ReadOracle::after_step(TimePoint now, std::size_t number, const raft::Core& core) {
  Knowledge& known = known_[number];
  if (known.voters.size() == 1) count(now, number);  // No answer comes to one who is alone.
  const bool leads = core.role() == raft::Role::leader;
  const bool changed = known.voters.empty() ? leads : known.voters_of != core.membership_index();
  if (changed) {
    known.voters_of = core.membership_index();
    known.voters.clear();
    for (std::size_t i = 0; i < names_.size(); ++i)
      if (core.membership().is_voter(NodeId{names_[i]})) known.voters.push_back(i);
    count(now, number);
  }
  if (!leads) known.voters.clear();
  for (const std::uint64_t frame : std::exchange(known.asking, {}))
    if (core.is_fenced()) asks_[frame].term = {};
  for (const Grant& grant : std::exchange(known.granted, {}))
    words_[grant.frame].of = std::max(
        known.confirmed, grant.answers ? confirmed_by(*grant.answers, number, core) : TimePoint{});
}

TimePoint ReadOracle::confirmed_by(const AskKey& key, std::size_t number,
                                   const raft::Core& core) const {
  const Knowledge& known = known_[number];
  const auto ask = known.asked.find(key);
  if (ask == known.asked.end() || ask->second.term != core.term()) return {};
  const auto is_party = [&](std::size_t voter) {
    return voter == number || names_[voter] == key.first.value;
  };
  const bool is_quorum =
      2 * std::ranges::count_if(known.voters, is_party) > std::ssize(known.voters);
  return is_quorum ? ask->second.sent : TimePoint{};
}

void ReadOracle::judge(TimePoint now, std::size_t number, const Began& began, LogIndex applied) {
  violations_.judged("read without quorum confirmation");
  if (known_[number].confirmed < began.at)
    violations_.report(
        now, "read without quorum confirmation",
        fmt::format("{} served a linearizable read sent at {} s, but the last leadership "
                    "confirmation by a quorum that it knows of is from {} s",
                    names_[number], seconds_text(began.at),
                    seconds_text(known_[number].confirmed)));
  violations_.judged("read behind the commit index");
  if (applied < began.committed)
    violations_.report(
        now, "read behind the commit index",
        fmt::format("{} was at applied index {} when it served a linearizable read sent at {} s; "
                    "index {} was already committed then",
                    names_[number], applied.value, seconds_text(began.at), began.committed.value));
}

}  // namespace lockstep::sim
