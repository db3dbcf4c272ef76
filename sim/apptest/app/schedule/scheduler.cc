#include "sim/apptest/app/schedule/scheduler.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"

namespace lockstep::sim {
namespace {

// In real time. A request that is held for longer goes next, so that its client does not time out.
constexpr Duration kHoldLimit = seconds(1);
constexpr Duration kLivenessCheckAfter = milliseconds(500);
// A client that has been silent for this long is not the sender of the request that follows a
// delay.
constexpr Duration kSilentAfter = milliseconds(50);
// In one run. Further pauses take only virtual time.
constexpr std::size_t kRealPausesMax = 2;

Strategy strategy_for(std::uint64_t seed, OrderChoice::Kind kind) {
  return kind == OrderChoice::Kind::seed ? Strategy(seed)
                                         : Strategy(seed, Strategy::Method::serial);
}

// The real time for which a fault keeps the client waiting before its connection is reset.
Duration delay_of(const RequestRecord& request, const ScheduleOptions& options,
                  const Session& session) {
  if (request.has_fault(AppFaultKind::stall_retry)) return session.options().retry_limit;
  return request.fault && is_delay(request.fault->kind) ? options.delay_limit : Duration::zero();
}

}  // namespace

Scheduler::Scheduler(Session& session, ScheduleOptions options)
    : session_(session),
      options_(std::move(options)),
      is_ordering_(options_.order.kind != OrderChoice::Kind::arrival),
      names_(options_.order.permutation),
      strategy_(strategy_for(session.options().seed, options_.order.kind)),
      hold_limit_(kHoldLimit),
      sleep_limit_(options_.sleep_limit) {}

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
  if (waits && real_now - entry->second.since > kTimeSlice) {
    const Duration safe = (real_now - entry->second.since) / 2;
    hold_limit_ = std::min(hold_limit_, safe);
    sleep_limit_ = std::min(sleep_limit_, safe);
    has_timed_out_ = true;
  }
  if (entry->second.state != State::delayed) return;
  if (real_now - last_work_ > kSilentAfter) names_.stop_expecting();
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
  if (client != 0 && state != State::delayed) names_.begin_timeout(client);
  if (client != 0) names_.end_timeout(client);
  entries_.erase(entry);
}

void Scheduler::expire_delays(Duration real_now) {
  for (auto next = entries_.begin(); next != entries_.end();) {
    const auto& [ticket, entry] = *next++;
    if (entry.state == State::delayed &&
        real_now - entry.since >= delay_of(entry.record, options_, session_))
      give_up(ticket, real_now);
  }
}

void Scheduler::restart() {
  CHECK(entries_.empty());
  wants_kill_ = false;
  names_.reset();
  has_changed_rows_.clear();
  pause_.reset();
  session_.forget_clients();
}

void Scheduler::submit_remaining() {
  identify();
  for (auto entry = entries_.begin(); entry != entries_.end(); ++entry)
    if (entry->second.state == State::held) submit(entry);
}

Duration Scheduler::oldest_arrival() const {
  Duration oldest = Duration::max();
  for (const auto& [ticket, entry] : entries_)
    if (entry.state != State::delayed) oldest = std::min(oldest, entry.since);
  return oldest;
}

// Which of a driver's threads looks for the leader is a matter of chance, and it may ask all nodes
// at once. Lookups therefore belong to no client, and are served before the others are identified.
bool Scheduler::is_unordered_lookup(const Entry& entry) const {
  return is_ordering_ && entry.record.is_lookup;
}

Scheduler::Entries::iterator Scheduler::next_lookup() {
  const auto first = std::ranges::min_element(entries_, {}, [this](const auto& each) {
    return std::tuple(!is_unordered_lookup(each.second), each.second.state == State::arrived,
                      each.second.record.node);
  });
  return first != entries_.end() && is_unordered_lookup(first->second) ? first : entries_.end();
}

void Scheduler::serve_lookup(Entries::iterator entry) {
  if (entry->second.state == State::arrived) submit(entry);
  if (entry->second.state == State::open) session_.step(kTimeSlice);
  if (entry->second.state == State::finished) reply_and_erase(entry);
}

// A claim goes first and takes no turn, so an order holds only the application's requests. Unlike a
// lookup it may have to wait for the writer, and other clients then get their turns.
Scheduler::Entries::iterator Scheduler::next_claim() {
  const auto is_held_claim = [](const Entry& entry) {
    return entry.state == State::held && entry.record.is_claim;
  };
  const auto first = std::ranges::min_element(entries_, {}, [&](const auto& each) {
    return std::pair(!is_held_claim(each.second), each.second.record.client);
  });
  return first != entries_.end() && is_held_claim(first->second) ? first : entries_.end();
}

void Scheduler::identify() {
  std::vector<Arrival> arrivals;
  for (auto& [ticket, entry] : entries_) {
    if (entry.state != State::arrived || is_unordered_lookup(entry)) continue;
    entry.state = State::held;
    const Streams::Stream* const stream = session_.streams().find_for(entry.record);
    const bool is_evidence =
        stream != nullptr && (stream->transaction != 0 || entry.record.is_claim || !is_ordering_);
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
  if (next_lookup() != entries_.end()) return Wait::none;
  identify();
  if (!is_ordering_ || entries_.size() == count(State::delayed) || next_claim() != entries_.end())
    return Wait::none;
  if (pause_) {
    const auto next = entry_of(pause_->client, State::held);
    // No other client could take a lease while this one has the writer.
    if (next != entries_.end() && next->second.record.access.takes_writer &&
        !has_writer(next->second.record.baton))
      return Wait::pause;
    if (!names_.is_busy(pause_->client) && names_.expected() != pause_->client) pause_.reset();
  }
  if (strategy_.overlaps_sleeps() && !pause_ && waiting() > 0 && names_.expected() != 0 &&
      !names_.may_retry(names_.expected()) && !awaits_replayed_)
    names_.leave_asleep();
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
      awaits_replayed_ = true;
      return Wait::replayed;
    }
  }
  if (expected == 0) return chooses ? wait_for_sleepers() : Wait::none;
  if (overdue(real_now)) return Wait::none;
  return names_.may_retry(expected) ? Wait::retry : Wait::successor;
}

// A replay waits where its seed did, so that late clients get the same numbers.
Scheduler::Wait Scheduler::wait_for_sleepers() {
  if (has_awaited_sleepers_) return Wait::none;
  if (const Order& order = options_.order.order;
      position_ < order.size() && !names_.is_busy(order[position_].client))
    return Wait::sleeper;
  std::vector<const RequestRecord*> held;
  for (const auto& [ticket, entry] : entries_)
    if (entry.state == State::held || entry.state == State::withheld) held.push_back(&entry.record);
  return strategy_.awaits_sleepers(held) ? Wait::sleeper : Wait::none;
}

void Scheduler::stop_waiting(Wait wait, Duration real_now) {
  names_.stop_expecting();
  if (wait == Wait::replayed) diverge("which sent no request");
  if (wait == Wait::sleeper) has_awaited_sleepers_ = true;
  if (wait != Wait::pause || !pause_) return;
  // The pause must not make the requests overdue, or the paused client could go first.
  for (auto& [ticket, entry] : entries_)
    if (entry.state != State::delayed) entry.since = real_now;
  real_pauses_.push_back(pause_->length);
  strategy_.demote(pause_->client, true);
  pause_.reset();
}

void Scheduler::skip_pause() {
  if (pause_) strategy_.demote(pause_->client, false);
  pause_.reset();
}

// Real time passes only once the client has sent its next write. What it has read by then goes
// stale, and so does a check of its lease on its own clock.
void Scheduler::begin_pause(const RequestRecord& record) {
  const auto last_write = has_changed_rows_.find(record.client);
  const bool may_hold_lease = last_write != has_changed_rows_.end() && last_write->second;
  const Duration length = std::min(record.fault->length, options_.pause_limit);
  if (is_ordering_ && may_hold_lease && length > Duration::zero() &&
      (!pause_ || pause_->client == record.client) && real_pauses_.size() < kRealPausesMax)
    pause_ = Pause{.client = record.client, .length = length};
  else
    strategy_.demote(record.client, false);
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
  has_awaited_sleepers_ = awaits_replayed_ = false;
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
  if (is_ordering_ && own.record.is_claim) {
    own.record.turn = turns_;
  } else if (is_ordering_ && !own.record.is_lookup) {
    note_turn({.client = own.record.client});
    own.record.turn = turns_;
    strategy_.note_start(own.record);
    const auto last_write = has_changed_rows_.find(own.record.client);
    const bool stays_in_transaction =
        own.record.access.leaves_transaction.value_or(has_writer(own.record.baton));
    own.record.invites_pause =
        has_several_requests() && !stays_in_transaction &&
        (last_write == has_changed_rows_.end() ? own.record.access.takes_writer
                                               : last_write->second);
  }
  own.state = State::open;
  const std::uint64_t id =
      session_.submit(own.record, std::move(own.request),
                      [this, ticket = entry->first](const RequestRecord& record,
                                                    std::optional<api::Response> response) {
                        const auto finished = entries_.find(ticket);
                        if (finished == entries_.end()) return;
                        finished->second.state = State::finished;
                        finished->second.record = record;
                        finished->second.response = std::move(response);
                      });
  own.record.id = id;
  if (is_unordered_lookup(own)) return;
  newest_ = entry->first;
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
  if (record.is_claim) {
    names_.release(record.client, true);
    reply_and_erase(entry);
    return true;
  }
  if (is_ordering_) strategy_.note_finish(record);
  if (!record.access.writes.empty()) has_changed_rows_[record.client] = record.changes_rows;
  if (record.fault && kills_application(record.fault->kind)) {
    wants_kill_ = true;
  } else if (delay_of(record, options_, session_) > Duration::zero()) {
    names_.begin_timeout(record.client);
    entry->second.state = State::delayed;
    entry->second.since = real_now;
  } else if (withholds(entry->second)) {
    if (record.turn <= order_.size()) order_.at(record.turn - 1).kind = Turn::Kind::hold;
    strategy_.note_hold(record);
    entry->second.state = State::withheld;
  } else {
    if (session_.pause_client(record)) begin_pause(record);
    names_.release(record.client, record.outcome != check::Outcome::ok || record.is_conflict);
    reply_and_erase(entry);
  }
  return true;
}

void Scheduler::act(Duration real_now, Duration paced) {
  if (wants_kill_) return;
  if (entries_.size() > count(State::delayed)) last_work_ = real_now;
  if (!is_ordering_) {
    if (session_.has_open_requests() && !session_.options().follows_real_time)
      session_.step(session_.waits_for_client() ? paced : kTimeSlice);
    while (release_one(real_now)) {
    }
    return;
  }
  if (const auto lookup = next_lookup(); lookup != entries_.end()) return serve_lookup(lookup);
  if (release_one(real_now)) return;
  const std::uint64_t replies = replies_;
  if (const auto claim = next_claim(); claim != entries_.end())
    submit(claim);
  else if (waiting() > 0 && !lets_newest_run())
    take_turn(choose(real_now));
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
      .divergence = divergence_,
      .real_pauses = real_pauses_,
      .has_timed_out = has_timed_out_};
  const OrderChoice& wanted = options_.order;
  if (wanted.kind == OrderChoice::Kind::replay && divergence_.empty() &&
      position_ < wanted.order.size())
    summary.divergence = fmt::format("the run ended after {} of the order's {} requests", position_,
                                     wanted.order.size());
  return summary;
}

}  // namespace lockstep::sim
