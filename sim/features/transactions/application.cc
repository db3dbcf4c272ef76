#include "sim/features/transactions/application.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "sim/clients/hrana/codec.h"
#include "sim/features/transactions/canceller.h"

namespace lockstep::sim::hrana {
namespace {

constexpr unsigned kKeyedAttemptsMax = 5;
constexpr unsigned kFailuresMax = 2;  // Then a driver that keeps its baton is reconnected.

const Draft& rollback_draft() {
  static const Draft kRollback{.role = Role::rollback, .sql = "ROLLBACK"};
  return kRollback;
}

bool has_role(const Call& call, Role role) {
  return std::ranges::count(call.statements(), role, &Statement::role) > 0;
}

bool has_written(const Transaction& transaction) {
  return std::ranges::any_of(transaction.events, [](const Event& each) {
    return each.statement.role == Role::write && each.outcome.is_ok();
  });
}

// Whether another run of the transaction can end with the very same request.
bool is_bare_commit(const Call& call) {
  const Operation& first = call.operations.front();
  return first.kind == Operation::Kind::execute &&
         first.steps.front().statement.role == Role::commit && !first.steps.front().sql_id &&
         std::ranges::count_if(call.operations,
                               [](const Operation& each) { return !each.steps.empty(); }) == 1;
}

// The results of statements that have run ahead, and those that come in parts, are not limited.
bool is_too_long(const Call& call, const api::Response& response, const ServerLimits& limits) {
  constexpr std::size_t kHeadBytesMax = 500;
  constexpr std::size_t kShortResultBytesMax = 150;
  return limits.response_bytes && call.statements().size() == 1 &&
         !response.body.starts_with('[') &&
         response.body.size() >
             *limits.response_bytes + kHeadBytesMax + call.operations.size() * kShortResultBytesMax;
}

// The argument that holds the tag of a call's only step, or null.
Argument* tag_argument_of(Call& call) {
  Operation& first = call.operations.front();
  if (call.statements().size() != 1 || first.steps.empty() || first.steps.front().sql_id ||
      first.kind == Operation::Kind::sequence)
    return nullptr;
  Statement& statement = first.steps.front().statement;
  const auto found = std::ranges::find_if(statement.arguments, [&](const Argument& each) {
    const auto* const number = std::get_if<std::int64_t>(&each.value);
    return number != nullptr && *number >= kFirstTag && *number == statement.tag();
  });
  return found == statement.arguments.end() ? nullptr : &*found;
}

// The transcripts expect no baton with a stored response. The generated programs draw that option.
Options draw_driver_options(Rng rng) {
  Options options = Options::draw(rng);
  options.resume = false;
  return options;
}

}  // namespace

Shared::Shared(World& of)
    : world(of),
      options(transcript_options_of(of.swarm())),
      limits(of.swarm()),
      watch(of, std::min(options.limits.idle_timeout, options.owner_silence)),
      generator(of.rng().derive("Hrana statements")) {
  generator.add_large_results(
      limits.response_bytes.value_or(limits.stored_response_bytes.value_or(0)));
}

Moment Shared::now(std::optional<LogIndex> position) const {
  Moment moment = watch.now();
  if (position > moment.committed)
    world.violations().report(world.now(), "Hrana protocol violated",
                              fmt::format("a client got position {}, but the commit index is {}",
                                          position->value, moment.committed.value));
  moment.position = position.value_or(moment.committed);
  return moment;
}

Transcript& Shared::new_stream() {
  return streams.emplace_back(world.violations(), options, streams.size());
}

std::optional<Reply> Shared::record(Transcript& stream, const Exchange& exchange,
                                    std::optional<LogIndex> position) const {
  if (exchange.fate == Fate::refused) stream.connection_refused();
  if (exchange.fate == Fate::timed_out) stream.no_response();
  if (exchange.fate != Fate::answered) return std::nullopt;
  Result<Reply> reply = decode_reply(stream.call(), exchange.response);
  if (reply && is_too_long(stream.call(), exchange.response, limits))
    reply = fail(Errc::invalid, fmt::format("a response has {} bytes, which exceeds the limit",
                                            exchange.response.body.size()));
  if (!reply) {
    world.violations().report(
        world.now(), "Hrana protocol violated",
        fmt::format("Hrana stream {}: {}", stream.number(), reply.error().text));
    return std::nullopt;
  }
  stream.receive(*reply, now(position));
  return std::move(*reply);
}

Application::Application(Shared& shared, Rng rng)
    : shared_(shared),
      rng_(rng),
      options_(draw_driver_options(rng.derive("options"))),
      has_session_reads_(shared.world.rng().derive("session reads").chance(1, 3) &&
                         rng.derive("session reads").chance(2, 3)),
      profile_(draw_profile(rng_)),
      route_(static_cast<Route>(rng_.below(3))),
      node_(rng_.below(shared.world.size())) {}

void Application::start_job(std::optional<std::size_t> target) {
  target_ = target;
  is_idle_ = false;
  roams_ = often(25);
  const std::size_t any = rng_.below(shared_.world.size());
  if (route_ == Route::changing && (stream_ == nullptr || often(20)))
    node_ = often(50) ? shared_.world.deposed_leader().value_or(any) : any;
  creates_schema_ = !shared_.has_schema;
  if (creates_schema_) {
    job_ = {.form = Job::Form::batch, .drafts = shared_.generator.schema(), .closes = true};
    job_.drafts.push_front(profile_.begins.front());
    job_.drafts.push_back({.role = Role::commit, .sql = "COMMIT"});
  } else {
    job_ = driver_.draw_job(stream_ == nullptr, has_session_objects_);
  }
  // A slow reader sees whether the commits of others reach its snapshot.
  think_max_ = milliseconds(often(job_.only_reads               ? 80
                                  : shared_.generator.is_race() ? 45
                                                                : 25)
                                ? 40
                                : 2);
  // The transaction outlasts the leader, and is repeated by the next one.
  if (target_ && often(40)) think_max_ = shared_.world.swarm().node.raft.election_timeout;
  advance();
}

// A frozen client pauses for about as long as one of the limits allows.
Duration Application::draw_pause() {
  const node::StreamOptions& limits = shared_.options.limits;
  if (job_.stalls && job_.drafts.size() == 1)
    return limits.idle_timeout + milliseconds(rng_.between(30, 150));
  const bool freezes = stream_ != nullptr && !stream_->is_autocommit() && often(3);
  const Duration limit = often(70) ? limits.idle_timeout : limits.read_idle_timeout;
  return Duration(
      rng_.below(static_cast<std::uint64_t>((freezes ? 2 * limit : think_max_).count())));
}

void Application::advance() {
  const Duration pause = draw_pause();
  shared_.world.queue().after(pause, [this] {
    const bool vanishes = stream_ != nullptr && !stream_->is_autocommit() && rng_.chance(1, 120);
    if (vanishes || shared_.world.now() >= shared_.until) {
      drop_stream();
      is_idle_ = true;
    } else if (profile_.is_custom && !creates_schema_ && !rerun_ && often(4)) {
      make_mistake();
    } else {
      job_.drafts.empty() ? finish_job() : send_statements();
    }
  });
}

void Application::send_statements() {
  if (stream_ == nullptr) stream_ = &shared_.new_stream();
  // Outside a transaction, the oracle's own queries would end this PRAGMA in plain SQLite.
  if (job_.drafts.front().sql.contains("defer_foreign_keys") && !stream_->is_open()) {
    job_.drafts.pop_front();
    return advance();
  }
  Driver::Request request = driver_.next_request(job_, stored_, !stream_->is_autocommit());
  if (!creates_schema_ && often(12)) shared_.limits.fill(request.call, rng_);
  add_key(request.call, request.has_random_conditions);
  Call call = request.call;
  send(std::move(call), [this, request = std::move(request)](const std::optional<Reply>& reply) {
    reply && reply->status == 200 ? on_results(request, *reply) : on_failure();
  });
}

// In seeds where keys expire, the oracle for their retention counts only those of other requests.
void Application::add_key(Call& call, bool has_random_conditions) {
  if (!profile_.is_custom || shared_.world.swarm().expires_keys || job_.form == Job::Form::sequence)
    return;
  // Outside a transaction, each attempt can have its own stream. They must not take different
  // branches.
  if (has_random_conditions && !stream_->is_open()) return;
  const bool commits =
      has_role(call, Role::commit) || has_role(call, Role::release) ||
      (has_role(call, Role::write) && (stream_->is_autocommit() || has_role(call, Role::rollback)));
  if (often(commits ? 60 : 5)) call.key = fmt::format("hrana {}", ++shared_.keys);
}

void Application::on_results(const Driver::Request& request, const Reply& reply) {
  stored_ = request.stored;
  if (stream_->needs_successor()) {
    continue_on_successor();
    stored_.clear();
    has_session_objects_ = false;
    rerun_.reset();
  }
  const Outcome* const error = reply.first_error();
  if (creates_schema_ && error == nullptr) shared_.has_schema = true;
  if (!stream_->is_usable() || stream_->is_closed()) {
    job_.drafts.clear();
    return advance();
  }
  if (!stream_->transactions().empty()) {
    const Transaction& last = stream_->transactions().back();
    if (!last.key.empty() && last.end == Transaction::End::committed && has_written(last)) {
      shared_.committed_key = last.key;
      Call call = stream_->call();
      if (call.key == last.key && tag_argument_of(call) != nullptr)
        shared_.committed_write = std::move(call);
    }
  }
  if (request.last.sql.contains("hr_own")) has_session_objects_ = true;
  const Outcome& outcome = reply.results[request.last_operation][request.last_step];
  if (request.last.then && outcome.is_ok() && job_.form == Job::Form::interactive) {
    const Drafts more = request.last.then(outcome);
    job_.drafts.insert(job_.drafts.begin(), more.begin(), more.end());
  }
  // A careless program goes on after an error.
  if (error != nullptr && !stream_->is_autocommit() && often(stream_->is_failed() ? 50 : 25)) {
    job_.drafts = {rollback_draft()};
    rerun_.reset();
  }
  // The next statement must not be told that the transaction had no effect.
  if (error != nullptr && error->code == "OUTCOME_UNKNOWN" && stream_->is_failed() && often(70))
    job_.drafts.push_front(shared_.generator.independent(often(50)));
  advance();
}

void Application::on_failure() {
  const Call& call = stream_->call();
  const bool can_rerun = !call.key.empty() && !call.is_rerun && is_bare_commit(call) &&
                         stream_->is_open() && has_written(stream_->transactions().back());
  if (can_rerun) {
    const Call commit = call;
    drop_stream();
    rerun_ = commit;
    rerun_->is_rerun = true;
    job_ = {.drafts = {profile_.begins.front(), shared_.generator.plain_write()}};
    return advance();
  }
  rerun_.reset();
  const bool is_undecided = stream_->has_undecided_statements();
  // A careless program goes on with its transaction, which must not commit piece by piece.
  const bool goes_on = !is_undecided && !stream_->is_autocommit() && often(50);
  if (!goes_on) job_.drafts.clear();
  if (is_undecided && !baton_.empty()) continue_on_successor();
  if (!stream_->is_usable() || !profile_.keeps_baton || baton_.empty() ||
      ++failures_ > kFailuresMax) {
    job_.drafts.clear();
    if (!baton_.empty() && often(50)) return close_stream();
    drop_stream();
  } else if (!goes_on && !stream_->is_autocommit()) {
    job_.drafts = {rollback_draft()};
  }
  advance();
}

// Each of these requests must be refused, and must leave its write undone.
void Application::make_mistake() {
  const auto flaw = static_cast<Flaw>(rng_.between(1, 4));
  const bool is_possible = flaw == Flaw::taken_key
                               ? stream_ == nullptr && !shared_.committed_key.empty()
                               : stream_ != nullptr && stream_->is_usable() && !baton_.empty() &&
                                     (flaw != Flaw::old_baton || !used_baton_.empty());
  if (!is_possible) return advance();
  if (stream_ == nullptr) stream_ = &shared_.new_stream();
  Call call = flaw == Flaw::taken_key ? draw_call_with_taken_key()
                                      : driver_.single(shared_.generator.plain_write());
  call.flaw = flaw == Flaw::invalid_body && options_.identity ? Flaw::other_cluster : flaw;
  if (flaw == Flaw::old_baton) call.baton = used_baton_;
  if (flaw == Flaw::unknown_baton)
    call.baton = often(50) ? "not a baton" : baton_.substr(0, baton_.size() - 1);
  send(std::move(call), [this, flaw](const std::optional<Reply>&) {
    if (flaw == Flaw::taken_key || !stream_->is_usable()) drop_stream();
    if (stream_ == nullptr && flaw != Flaw::taken_key) job_.drafts.clear();
    advance();
  });
}

// Some of these differ from the request that owns the key only in one argument.
Call Application::draw_call_with_taken_key() {
  Call call = driver_.single(shared_.generator.plain_write());
  call.key = shared_.committed_key;
  if (!shared_.committed_write || often(30)) return call;
  const std::int64_t tag = call.statements().front().tag();
  call = *shared_.committed_write;
  tag_argument_of(call)->value = tag;
  return call;
}

void Application::finish_job() {
  if (rerun_ && stream_ != nullptr && stream_->is_usable() && stream_->is_open())
    return send(*std::exchange(rerun_, std::nullopt), [this](const std::optional<Reply>&) {
      drop_stream();
      is_idle_ = true;
    });
  rerun_.reset();
  if (stream_ != nullptr && (job_.closes || !stream_->is_usable() || !stream_->is_autocommit()))
    return close_stream();
  is_idle_ = true;
}

void Application::close_stream() {
  const auto done = [this](const std::optional<Reply>&) {
    drop_stream();
    is_idle_ = true;
  };
  if (baton_.empty() || !stream_->is_usable()) return done(std::nullopt);
  send({.endpoint = profile_.endpoint, .operations = {{.kind = Operation::Kind::close}}}, done);
}

void Application::continue_on_successor() {
  Transcript& successor = shared_.new_stream();
  successor.take_over(*stream_);
  stream_ = &successor;
  used_baton_.clear();
}

void Application::drop_stream() {
  stream_ = nullptr;
  rerun_.reset();
  baton_.clear();
  used_baton_.clear();
  stored_.clear();
  has_session_objects_ = false;
  failures_ = 0;
}

void Application::send(Call call, Then then) {
  if (call.flaw != Flaw::old_baton && call.flaw != Flaw::unknown_baton) call.baton = baton_;
  call.options = options_;
  call.excess = shared_.limits.excess_of(call, stored_);
  api::Request request = encode_call(call);
  if (call.flaw == Flaw::invalid_body) damage_body(request, rng_.next());
  const bool is_long = call.statements().size() > 2 && has_role(call, Role::write);
  const bool commits = has_role(call, Role::commit) || has_role(call, Role::release);
  const bool can_hedge = !call.key.empty() && !call.baton.empty() && call.flaw == Flaw::none;
  World& world = shared_.world;
  const bool is_fragile =
      is_long && (!call.key.empty() || call.statements().front().role == Role::begin_immediate);
  if (shared_.has_schema && often(is_fragile ? 40 : is_long ? 10 : 1))
    cancel_writes_soon(world, rng_);
  stream_->send(std::move(call), shared_.now(position_.index()));
  if (!can_hedge || !often(commits ? 45 : is_long ? 30 : 5))
    return attempt(request, 1, std::move(then));
  // A proxy repeats the request while the first copy is under way, and drops that copy's response.
  world.clients().send(next_node(1), with_read_level(request), world.swarm().client_timeout,
                       [](const Exchange&) {});
  stream_->no_response();
  repeat_after(microseconds(rng_.below(1'000)), request, 1, std::move(then));
}

api::Request Application::with_read_level(const api::Request& request) const {
  return has_session_reads_ ? position_.added_to(request) : request;
}

void Application::repeat_after(Duration pause, const api::Request& request, unsigned number,
                               Then then) {
  shared_.world.queue().after(pause, [this, request, number, then = std::move(then)]() mutable {
    stream_->send_again();
    attempt(request, number + 1, std::move(then));
  });
}

std::size_t Application::next_node(unsigned attempt) {
  if (target_ && attempt == 1) return *target_;
  const std::size_t nodes = shared_.world.size();
  if (route_ == Route::round_robin) return shared_.balanced_requests++ % nodes;
  return route_ == Route::changing && (roams_ || attempt > 1) ? rng_.below(nodes) : node_;
}

void Application::attempt(const api::Request& request, unsigned number, Then then) {
  World& world = shared_.world;
  const Call& call = stream_->call();
  const std::size_t node = next_node(number);
  // An impatient client disconnects. A lost response matters most if the request can commit.
  const bool may_commit = !call.key.empty() || has_role(call, Role::commit);
  const bool is_impatient = rng_.chance(1, may_commit ? 25 : 100);
  const bool loses_response = number < 3 && rng_.chance(1, !call.key.empty() ? 4
                                                           : may_commit      ? 25
                                                                             : 200);
  const Duration timeout =
      is_impatient ? microseconds(rng_.between(100, 8'000)) : world.swarm().client_timeout;
  auto done = [this, request, number, loses_response,
               then = std::move(then)](const Exchange& exchange) mutable {
    const bool was_open = stream_->is_open();
    const Exchange lost;
    const Exchange& received = loses_response ? lost : exchange;
    position_.update(received);
    const std::optional<Reply> reply = shared_.record(*stream_, received, position_.index());
    const Call& sent = stream_->call();
    if (reply && reply->status == 200 && sent.flaw == Flaw::none) {
      used_baton_ = was_open ? baton_ : "";
      baton_ = reply->baton;
      failures_ = 0;
      return then(reply);
    }
    // Without a key, a second attempt outside a transaction could run the statements twice.
    const bool is_repeatable = was_open || (!sent.baton.empty() && !has_role(sent, Role::write));
    const bool is_undecided = stream_->is_call_undecided() || !reply || reply->status == 503;
    const bool repeats = sent.flaw == Flaw::none && is_undecided &&
                         (sent.key.empty() ? is_repeatable && number == 1 && often(50)
                                           : number < kKeyedAttemptsMax && often(80));
    const Duration pause = milliseconds(rng_.below(number == 1 ? 20 : 300));
    if (!repeats || shared_.world.now() + pause >= shared_.until) return then(reply);
    repeat_after(pause, request, number, std::move(then));
  };
  world.clients().send(node, with_read_level(request), timeout, std::move(done));
}

}  // namespace lockstep::sim::hrana
