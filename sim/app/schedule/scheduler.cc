#include "sim/app/schedule/scheduler.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace lockstep::sim {
namespace {

// In real time. A request that is held for longer goes next, so that its client does not time out.
constexpr Duration kHoldLimit = seconds(1);
constexpr Duration kLivenessCheckAfter = milliseconds(500);

Strategy strategy_for(std::uint64_t seed, OrderChoice::Kind kind) {
  return kind == OrderChoice::Kind::seed ? Strategy(seed)
                                         : Strategy(seed, Strategy::Method::serial);
}

}  // namespace

Scheduler::Scheduler(Session& session, ScheduleOptions options)
    : session_(session),
      options_(std::move(options)),
      is_ordering_(options_.order.kind != OrderChoice::Kind::arrival),
      names_(options_.order.permutation),
      strategy_(strategy_for(session.options().seed, options_.order.kind)),
      hold_limit_(kHoldLimit) {}

std::size_t Scheduler::count(State state) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      entries_, [state](const auto& each) { return each.second.state == state; }));
}

Scheduler::Entries::iterator Scheduler::entry_of(ClientId client, State state) {
  return std::ranges::find_if(entries_, [&](const auto& each) {
    return each.second.state == state && each.second.record.client == client;
  });
}

bool Scheduler::has_work() const {
  return !wants_kill_ && (session_.has_open_requests() || entries_.size() > count(State::delayed));
}

bool Scheduler::is_paced() const {
  return entries_.size() == count(State::open) + count(State::delayed) &&
         session_.waits_for_client();
}

bool Scheduler::is_liveness_check(const api::Request& request, Duration real_now) const {
  if (!is_ordering_ || request.method != "GET") return false;
  // Only drivers send this header. An application's own request for /health is ordered.
  if (request.target == "/health")
    return std::ranges::any_of(
        request.headers, [](const auto& header) { return header.first == "x-lockstep-options"; });
  return (request.target == "/v2" || request.target == "/v3") &&
         std::ranges::any_of(entries_, [real_now](const auto& each) {
           return real_now - each.second.since > kLivenessCheckAfter;
         });
}

Scheduler::Ticket Scheduler::arrive(std::size_t node, std::uint64_t connection,
                                    api::Request request, Reply reply, Duration real_now) {
  RequestRecord record = session_.describe(node, request);
  entries_.emplace(++last_ticket_, Entry{.record = std::move(record),
                                         .connection = connection,
                                         .request = std::move(request),
                                         .reply = std::move(reply),
                                         .since = real_now});
  if (is_ordering_) return last_ticket_;
  // Clients run side by side, so the last response says nothing about this request.
  names_.stop_expecting();
  identify();
  submit(entries_.find(last_ticket_));
  return last_ticket_;
}

void Scheduler::give_up(Ticket ticket, Duration real_now) {
  const auto entry = entries_.find(ticket);
  if (entry == entries_.end()) return;
  const bool waits = entry->second.state == State::held || entry->second.state == State::withheld;
  if (waits && real_now - entry->second.since > kTimeSlice)
    hold_limit_ = std::min(hold_limit_, (real_now - entry->second.since) / 2);
  if (entry->second.state != State::delayed) return;
  names_.end_timeout(entry->second.record.client);
  reply_and_erase(entry);
}

void Scheduler::disconnect(Ticket ticket) {
  const auto entry = entries_.find(ticket);
  if (entry == entries_.end()) return;
  const ClientId client = entry->second.record.client;
  const State state = entry->second.state;
  if (state == State::withheld) strategy_.note_delivery(client);
  if (state == State::open || state == State::finished || state == State::withheld)
    session_.disconnect(entry->second.record.id);
  if (state != State::arrived && state != State::delayed) names_.begin_timeout(client);
  if (state != State::arrived) names_.end_timeout(client);
  entries_.erase(entry);
}

void Scheduler::expire_delays(Duration real_now) {
  for (auto next = entries_.begin(); next != entries_.end();) {
    const auto& [ticket, entry] = *next++;
    if (entry.state == State::delayed && real_now - entry.since >= options_.delay_limit)
      give_up(ticket, real_now);
  }
}

void Scheduler::restart() {
  CHECK(entries_.empty());
  wants_kill_ = false;
  names_.reset();
  session_.forget_clients();
}

void Scheduler::submit_remaining() {
  identify();
  for (auto entry = entries_.begin(); entry != entries_.end(); ++entry)
    if (entry->second.state == State::held) submit(entry);
}

void Scheduler::identify() {
  std::vector<Arrival> arrivals;
  for (auto& [ticket, entry] : entries_) {
    if (entry.state != State::arrived) continue;
    entry.state = State::held;
    const Streams::Stream* const stream = session_.streams().find(entry.record.baton);
    const bool is_evidence = stream != nullptr && (stream->transaction != 0 || !is_ordering_);
    arrivals.push_back({.request = &entry.record,
                        .connection = entry.connection,
                        .of_transaction = is_evidence ? stream->client : 0,
                        .text = request_text(entry.request, entry.record.baton)});
  }
  names_.assign(std::move(arrivals));
}

// A request that is not finished after kBlockedAfter waits for something, such as the writer or an
// election. Other clients then get their turns.
bool Scheduler::lets_newest_run() const {
  const auto newest = entries_.find(newest_);
  return newest != entries_.end() && newest->second.state == State::open &&
         session_.now() - newest_sent_ < kBlockedAfter;
}

std::optional<Scheduler::Ticket> Scheduler::overdue(Duration real_now) const {
  if (position_ < options_.order.order.size()) return std::nullopt;
  for (const auto& [ticket, entry] : entries_)
    if ((entry.state == State::held || entry.state == State::withheld) &&
        real_now - entry.since > hold_limit_)
      return ticket;
  return std::nullopt;
}

Scheduler::Wait Scheduler::prepare(Duration real_now) {
  identify();
  if (!is_ordering_ || entries_.size() == count(State::delayed)) return Wait::none;
  const Order& order = options_.order.order;
  const ClientId expected = names_.expected();
  const bool chooses = waiting() > 0 && count(State::finished) == 0 && !lets_newest_run();
  const bool names_request =
      position_ < order.size() && order[position_].kind != Turn::Kind::deliver;
  const ClientId next = chooses && names_request ? order[position_].client : 0;
  if (next != 0 && (expected == 0 || expected == next)) {
    if (names_.is_timing_out(next)) return Wait::timeout;
    if (options_.order.kind == OrderChoice::Kind::replay && divergence_.empty() &&
        !names_.is_busy(next)) {
      names_.expect(next);
      return Wait::replayed;
    }
  }
  if (expected == 0 || overdue(real_now)) return Wait::none;
  return names_.may_retry(expected) ? Wait::retry : Wait::successor;
}

void Scheduler::stop_waiting(Wait wait) {
  names_.stop_expecting();
  if (wait == Wait::replayed) diverge("which sent no request");
}

void Scheduler::diverge(const std::string& how) {
  if (options_.order.kind == OrderChoice::Kind::replay && divergence_.empty())
    divergence_ = fmt::format("after {} requests, the order names client {}, {}", position_,
                              options_.order.order.at(position_).client, how);
}

// Returns the end if the order does not decide.
Scheduler::Entries::iterator Scheduler::follow_order() {
  for (const Order& order = options_.order.order; position_ < order.size(); ++position_) {
    const auto [next, kind] = order[position_];
    // A client sends no request before it has its response, so any turn of its own delivers that.
    if (const auto entry = entry_of(next, State::withheld); entry != entries_.end()) {
      if (kind == Turn::Kind::deliver) ++position_;
      return entry;
    }
    if (kind == Turn::Kind::deliver) {
      diverge("which had no held response");
      continue;
    }
    if (const auto entry = entry_of(next, State::held); entry != entries_.end()) {
      entry->second.must_hold = kind == Turn::Kind::hold;
      ++position_;
      return entry;
    }
    diverge(names_.is_busy(next) ? "whose previous request was still open"
                                 : "which sent no request");
    if (next > names_.count() || names_.is_busy(next)) break;
  }
  return entries_.end();
}

bool Scheduler::has_writer(const std::string& baton) const {
  const Streams::Stream* const stream = session_.streams().find(baton);
  return stream != nullptr && stream->has_writer;
}

Scheduler::Entries::iterator Scheduler::choose(Duration real_now) {
  if (const auto entry = follow_order(); entry != entries_.end()) return entry;
  std::vector<const RequestRecord*> held;
  std::vector<const RequestRecord*> with_writer;
  for (const auto& [ticket, entry] : entries_) {
    if (entry.state == State::held || entry.state == State::withheld) held.push_back(&entry.record);
    if (entry.state == State::held && has_writer(entry.record.baton))
      with_writer.push_back(&entry.record);
  }
  // Time passes for a waiting request, and would make the writer's transaction expire.
  if (session_.has_open_requests() && !with_writer.empty())
    held = std::move(with_writer);
  else if (const auto ticket = overdue(real_now))
    return entries_.find(*ticket);
  std::ranges::sort(held, {}, &RequestRecord::client);
  const ClientId client = strategy_.choose(held);
  const auto entry = entry_of(client, State::withheld);
  return entry != entries_.end() ? entry : entry_of(client, State::held);
}

void Scheduler::note_turn(Turn turn) {
  if (++turns_ <= kOrderRequestsMax) order_.push_back(turn);
}

void Scheduler::take_turn(Entries::iterator entry) {
  CHECK(entry != entries_.end());
  if (entry->second.state == State::held) return submit(entry);
  const RequestRecord& record = entry->second.record;
  note_turn({.client = record.client, .kind = Turn::Kind::deliver});
  strategy_.note_delivery(record.client);
  session_.note_late_response(record.id, turns_);
  names_.release(record.client, false);
  reply_and_erase(entry);
}

// A failure is never held, so that the promise of four attempts stands. Neither is a response to
// the client that has the writer, because the others would only wait for it.
bool Scheduler::withholds(const Entry& entry) {
  const RequestRecord& record = entry.record;
  if (!is_ordering_ || record.outcome != check::Outcome::ok || record.is_conflict || record.fault ||
      has_writer(record.next_baton))
    return false;
  return entry.must_hold || (waiting() > 0 && strategy_.holds_response(record));
}

void Scheduler::submit(Entries::iterator entry) {
  Entry& own = entry->second;
  if (is_ordering_) {
    note_turn({.client = own.record.client});
    own.record.turn = turns_;
    strategy_.note_start(own.record);
  }
  own.state = State::open;
  newest_ = entry->first;
  const std::uint64_t id = session_.submit(
      own.record, std::move(own.request),
      [this, ticket = newest_](const RequestRecord& record, std::optional<api::Response> response) {
        const auto finished = entries_.find(ticket);
        if (finished == entries_.end()) return;
        finished->second.state = State::finished;
        finished->second.record = record;
        finished->second.response = std::move(response);
      });
  own.record.id = id;
  newest_sent_ = session_.now();
}

void Scheduler::reply_and_erase(Entries::iterator entry) {
  Entry own = std::move(entries_.extract(entry).mapped());
  ++replies_;
  own.reply(own.record.id, std::move(own.response));
}

// Takes the finished request that was submitted first.
bool Scheduler::release_one(Duration real_now) {
  const auto entry = std::ranges::min_element(entries_, {}, [](const auto& each) {
    return std::pair(each.second.state != State::finished, each.second.record.id);
  });
  if (wants_kill_ || entry == entries_.end() || entry->second.state != State::finished)
    return false;
  const RequestRecord& record = entry->second.record;
  if (is_ordering_) strategy_.note_finish(record);
  if (record.fault && kills_application(record.fault->kind)) {
    wants_kill_ = true;
  } else if (record.fault && is_delay(record.fault->kind) &&
             options_.delay_limit > Duration::zero()) {
    names_.begin_timeout(record.client);
    entry->second.state = State::delayed;
    entry->second.since = real_now;
  } else if (withholds(entry->second)) {
    if (record.turn <= order_.size()) order_.at(record.turn - 1).kind = Turn::Kind::hold;
    strategy_.note_hold(record);
    entry->second.state = State::withheld;
  } else {
    if (session_.pause_client(record)) strategy_.demote(record.client);
    names_.release(record.client, record.outcome != check::Outcome::ok || record.is_conflict);
    reply_and_erase(entry);
  }
  return true;
}

void Scheduler::act(Duration real_now, Duration paced) {
  if (wants_kill_) return;
  if (!is_ordering_) {
    if (session_.has_open_requests() && !session_.options().follows_real_time)
      session_.step(session_.waits_for_client() ? paced : kTimeSlice);
    while (release_one(real_now)) {
    }
    return;
  }
  if (release_one(real_now)) return;
  const std::uint64_t replies = replies_;
  if (waiting() > 0 && !lets_newest_run()) take_turn(choose(real_now));
  // The application must react to one response before it gets another.
  if (replies_ != replies) return;
  if (count(State::finished) == 0 && session_.has_open_requests())
    session_.step(is_paced() ? paced : kTimeSlice);
  release_one(real_now);
}

ScheduleSummary Scheduler::summary() const {
  ScheduleSummary summary{
      .clients = order_.empty() ? 1 : std::ranges::max(order_, {}, &Turn::client).client,
      .order = order_,
      .has_order = turns_ > 0 && turns_ <= kOrderRequestsMax,
      .largest_tie = names_.largest_tie(),
      .divergence = divergence_};
  const OrderChoice& wanted = options_.order;
  if (wanted.kind == OrderChoice::Kind::replay && divergence_.empty() &&
      position_ < wanted.order.size())
    summary.divergence = fmt::format("the run ended after {} of the order's {} requests", position_,
                                     wanted.order.size());
  return summary;
}

}  // namespace lockstep::sim
