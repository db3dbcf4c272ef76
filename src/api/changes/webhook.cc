#include "api/changes/webhook.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "api/changes/change_json.h"
#include "api/json/json_response.h"
#include "api/request/aside.h"
#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Tunable<Duration> kLeadershipPoll{"webhook_leadership_poll", milliseconds(100)};
constexpr Tunable<Duration> kWarningInterval{"webhook_warning_interval", seconds(30)};
// rqlite's consumers drop a group whose index they have seen, so a commit is split only beyond this
// many stored parts. Every leader splits it at the same places.
constexpr Tunable<std::uint64_t> kPartsPerGroup{"webhook_group_parts", 64};
constexpr Tunable<std::size_t> kBatchBytes{"webhook_batch_bytes", std::size_t{4} << 20U};
// About what a group takes in a body besides its events.
constexpr std::size_t kGroupOverhead = 64;
// A lowered size limit doubles after this many accepted batches, as the receiver's may have risen.
constexpr Tunable<std::uint64_t> kBatchesPerIncrease{"webhook_batches_per_increase", 100};
constexpr unsigned kContentTooLarge = 413;

// Whether the receiver has read the body and rejects it, as opposed to being unavailable.
bool rejects_content(const WebhookReply& reply) {
  return reply.http_status == 400 || reply.http_status == 422;
}

}  // namespace

WebhookSender::WebhookSender(Context& context)
    : context_(context),
      service_(*context.options.changes),
      options_(service_.webhook),
      batch_bytes_(kBatchBytes()) {
  after(options_.high_watermark_interval, &WebhookSender::tick);
  if (service_.transmit) after(kLeadershipPoll(), &WebhookSender::step);
}

void WebhookSender::after(Duration pause, void (WebhookSender::*next)()) {
  context_.options.turns->at(context_.clock.now() + pause,
                             context_.life.guard([this, next] { (this->*next)(); }));
}

void WebhookSender::log(LogLevel level, const std::string& text) const {
  if (context_.options.log != nullptr) context_.options.log->write(level, "cdc", text);
}

void WebhookSender::tick() {
  read_changes(context_, {.cursor = {}, .style = {}, .bytes = 0},
               [this](const Result<sql::ChangePage>& page) {
                 if (page) note_state(page->state);
                 store_mark();
                 after(options_.high_watermark_interval, &WebhookSender::tick);
               });
}

void WebhookSender::note_state(const std::optional<sql::ChangeLogState>& state) {
  const auto before = std::exchange(service_.log_state, state);
  if (!before || !state || state->dropped <= before->dropped || !context_.leads()) return;
  ++service_.overflows;
  log(LogLevel::warning,
      fmt::format("the change log is full: {} commits up to index {} were dropped before {} "
                  "accepted them. Repair the webhook, or raise retention_bytes",
                  state->dropped - before->dropped, state->floor, service_.sink));
}

// The executor stores the mark with any batch. This empty one is for an idle cluster.
void WebhookSender::store_mark() {
  service_.capture->delivered = service_.accepted_index;
  const bool is_stored =
      !service_.log_state || service_.log_state->delivered >= service_.accepted_index;
  if (is_stored || !context_.leads() || std::exchange(is_storing_mark_, true)) return;
  context_.node.write(
      wire::CommandWriter(wire::CommandKind::strong_read, false, false, {}).take(),
      context_.life.guard([this](const Result<node::Answer>&) { is_storing_mark_ = false; }));
}

// Forgets what was read. Reading starts again behind the last commit that was accepted.
void WebhookSender::rewind() {
  cursor_.reset();
  joined_.reset();
  groups_.clear();
  batch_.reset();
}

void WebhookSender::publish_backlog() {
  service_.backlog = groups_.size() + (batch_ ? 1 : 0);
  if (batch_)
    service_.waiting_since = WallTime{batch_->first.stamp};
  else if (!groups_.empty())
    service_.waiting_since = WallTime{groups_.front().head.stamp};
  else
    service_.waiting_since.reset();
}

// Exactly one step is pending at any time: a timer, a read, a job or a transmission.
void WebhookSender::step() {
  const Term term = context_.node.core().term();
  if (std::exchange(term_, term) != term || !context_.leads()) {
    rewind();
    publish_backlog();
    batch_bytes_ = kBatchBytes();
    service_.last_error.clear();
  }
  if (batch_) publish_backlog();
  if (!context_.leads()) return after(kLeadershipPoll(), &WebhookSender::step);
  if (batch_) return transmit();
  if (is_batch_full()) return send_batch();
  PageRequest request{.cursor = cursor_.value_or(sql::ChangeCursor{}),
                      .style = {.schema_events = options_.schema_events}};
  if (!cursor_) request.bytes = 0;
  read_changes(context_, std::move(request),
               [this, applied = context_.node.applied()](Result<sql::ChangePage> page) {
                 if (!page) {
                   service_.last_error = "cannot read the change log: " + page.error().text;
                   if (!service_.waiting_since) service_.waiting_since = context_.clock.wall();
                   return after(options_.min_backoff, &WebhookSender::step);
                 }
                 const bool is_idle = !page->state || (cursor_ && page->is_last);
                 take(std::move(*page));
                 publish_backlog();
                 const TimePoint now = context_.clock.now();
                 if (is_idle && !groups_.empty() && now >= due_) return send_batch();
                 if (!is_idle || is_batch_full()) return step();
                 await_changes(context_, applied, groups_.empty() ? kClientCheck : due_ - now,
                               [this] { step(); });
               });
}

void WebhookSender::take(sql::ChangePage page) {
  if (!page.state) return;
  // A new leader may apply its predecessor's last mark after it has begun to read.
  if (!cursor_ || page.state->delivered > cursor_->since) {
    joined_.reset();
    cursor_ = {.since = std::max(page.state->delivered, service_.accepted_index)};
    return;
  }
  if (!page.is_retained) return skip_gap(page.state->floor);
  for (sql::ChangePart& part : page.parts) add_part(std::move(part));
  cursor_ = page.next;
  if (groups_.empty()) accept(cursor_->since);
}

void WebhookSender::skip_gap(std::uint64_t floor) {
  const std::string reason = fmt::format(
      "the changes after index {} up to index {} are no longer retained", cursor_->since, floor);
  log(LogLevel::warning, reason + "; " + service_.sink + " gets a GAP event in their place");
  joined_.reset();
  add_part({.index = floor, .stamp = context_.clock.wall().unix_ms, .events = gap_json(reason)});
  cursor_ = {.since = floor};
}

void WebhookSender::add_part(sql::ChangePart part) {
  if (!joined_)
    joined_ = Group{.head = {.index = part.index,
                             .stamp = part.stamp,
                             .number = part.number / kPartsPerGroup(),
                             .events = ""}};
  Group& group = *joined_;
  group.head.has_more = part.has_more;
  group.bytes += part.events.size();
  if (!part.events.empty()) group.events.push_back(std::move(part.events));
  if (part.has_more && (part.number + 1) % kPartsPerGroup() != 0) return;
  if (groups_.empty()) due_ = context_.clock.now() + options_.max_batch_delay;
  const bool is_needed = group.bytes > 0 || group.head.number > 0;
  group.bytes += kGroupOverhead;
  if (is_needed) groups_.push_back(std::move(group));
  joined_.reset();
}

bool WebhookSender::is_batch_full() const {
  std::size_t bytes = 0;
  for (const Group& group : groups_) bytes += group.bytes;
  return groups_.size() >= options_.max_batch_size || bytes >= batch_bytes_;
}

std::string WebhookSender::body_of(std::string start, std::vector<Group> groups) {
  for (Group& group : groups) {
    if (&group != &groups.front()) start += ',';
    group.head.events = fmt::to_string(fmt::join(std::exchange(group.events, {}), ","));
    append_group(start, group.head);
  }
  start += "]}";
  return start;
}

std::string WebhookSender::body_start() const {
  std::string start = "{";
  if (!options_.service_id.empty()) {
    start += "\"service_id\":";
    append_json_string(start, options_.service_id);
    start += ',';
  }
  start += "\"node_id\":";
  append_json_string(start, context_.self.value);
  start += ",\"cluster_id\":";
  append_json_string(start, cluster_id_of(context_));
  start += ",\"payload\":[";
  return start;
}

void WebhookSender::send_batch() {
  Batch batch{.first = groups_.front().head, .backoff = options_.min_backoff};
  std::vector<Group> groups;
  do {
    const Group& group = groups.emplace_back(std::move(groups_.front()));
    groups_.pop_front();
    batch.bytes += group.bytes;
    if (!group.head.has_more) batch.through = group.head.index;
  } while (!groups_.empty() && groups.size() < options_.max_batch_size &&
           batch.bytes + groups_.front().bytes <= batch_bytes_);
  batch.last = groups.back().head;
  batch.groups = groups.size();
  if (LOCKSTEP_BUG(webhook_mark_early)) accept(batch.through);
  work_then(
      context_, batch.bytes > kOffloadBytes(),
      [start = body_start(), taken = std::make_shared<std::vector<Group>>(std::move(groups))] {
        return std::make_shared<const std::string>(body_of(start, std::move(*taken)));
      },
      [this, batch](std::shared_ptr<const std::string> body) {
        batch_ = batch;
        batch_->body = std::move(body);
        step();
      });
}

void WebhookSender::transmit() {
  if (batch_->attempts++ > 0) ++service_.retries;
  service_.bytes_sent += batch_->body->size();
  service_.transmit(batch_->body,
                    context_.life.guard([this](const WebhookReply& reply) { sent(reply); }));
}

void WebhookSender::accept(std::uint64_t through) {
  service_.accepted_index = std::max(service_.accepted_index, through);
}

void WebhookSender::sent(const WebhookReply& reply) {
  if (!reply.error.empty()) return failed(reply);
  // A refusal repeats the whole commit, so a limit that rose within one could be refused for ever.
  if (++service_.batches_sent % kBatchesPerIncrease() == 0 && batch_->through > 0)
    batch_bytes_ = std::min(2 * batch_bytes_, kBatchBytes());
  if (!std::exchange(service_.last_error, {}).empty())
    log(LogLevel::info, service_.sink + " accepts changes again");
  finish_batch();
}

// A GAP event is repeated beyond `max_attempts`, unless the receiver has read and rejected it.
void WebhookSender::failed(const WebhookReply& reply) {
  ++service_.attempts_failed;
  service_.last_error = reply.error;
  if (reply.http_status == kContentTooLarge && !batch_->is_gap &&
      !LOCKSTEP_BUG(webhook_batch_not_split)) {
    if (batch_->groups > 1) return split_batch();
    return replace_by_gap(
        fmt::format("because a body of {} bytes got HTTP status 413", batch_->body->size()));
  }
  const TimePoint now = context_.clock.now();
  if (now >= next_warning_) {
    next_warning_ = now + kWarningInterval();
    log(LogLevel::warning, fmt::format("cannot deliver changes to {} (attempt {}): {}",
                                       service_.sink, batch_->attempts, reply.error));
  }
  const bool is_exhausted = options_.max_attempts > 0 && batch_->attempts >= options_.max_attempts;
  if (is_exhausted && !batch_->is_gap)
    return replace_by_gap(
        fmt::format("after {} attempts (transmit_max_retries)", batch_->attempts));
  if (is_exhausted && rejects_content(reply)) {
    log(LogLevel::warning, fmt::format("{} also rejected the GAP event at index {}: {}",
                                       service_.sink, batch_->last.index, reply.error));
    return finish_batch();
  }
  if (options_.is_exponential)
    batch_->backoff = std::min(2 * batch_->backoff, options_.max_backoff);
  after(batch_->backoff, &WebhookSender::step);
}

void WebhookSender::split_batch() {
  batch_bytes_ = batch_->bytes / 2;
  log(LogLevel::info,
      fmt::format(
          "{} refused a batch of {} bytes with HTTP status 413; sending batches of up to {} bytes",
          service_.sink, batch_->body->size(), batch_bytes_));
  rewind();
  step();
}

// A commit is not split further, because rqlite's consumers would drop the rest as a duplicate. The
// mark stays behind the batch until the GAP is accepted, so a change of leader cannot lose both.
void WebhookSender::replace_by_gap(const std::string& cause) {
  const std::string reason = fmt::format(
      "the changes from index {} to index {} were not delivered, {}; read them from GET "
      "/db/changes?since={}",
      batch_->first.index, batch_->last.index, cause, batch_->first.index - 1);
  ++service_.batches_abandoned;
  log(LogLevel::warning, "dropped a batch of changes: " + reason + ". " + service_.sink +
                             " gets a GAP event in their place");
  batch_->body = std::make_shared<const std::string>(
      body_of(body_start(), {Group{.head = batch_->last, .events = {gap_json(reason)}}}));
  batch_->is_gap = true;
  batch_->attempts = 0;
  batch_->backoff = options_.min_backoff;
  step();
}

void WebhookSender::finish_batch() {
  accept(batch_->through);
  batch_.reset();
  step();
}

}  // namespace lockstep::api
