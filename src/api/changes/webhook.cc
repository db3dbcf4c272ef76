#include "api/changes/webhook.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "api/changes/change_json.h"
#include "api/json/json_response.h"
#include "api/request/aside.h"
#include "base/bugs.h"

namespace lockstep::api {
namespace {

constexpr Duration kLeadershipPoll = milliseconds(100);
constexpr Duration kWarningInterval = seconds(30);
// rqlite's consumers drop a group whose index they have seen, so a commit is split only beyond this
// many stored parts. Every leader splits it at the same places.
constexpr std::uint64_t kPartsPerGroup = 64;
// A batch takes no further group once it has this size.
constexpr std::size_t kBatchBytes = std::size_t{4} << 20U;

}  // namespace

WebhookSender::WebhookSender(Context& context)
    : context_(context), service_(*context.options.changes), options_(service_.webhook) {
  after(options_.high_watermark_interval, &WebhookSender::tick);
  if (service_.transmit) after(kLeadershipPoll, &WebhookSender::step);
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

// Exactly one step is pending at any time: a timer, a read, a job or a transmission.
void WebhookSender::step() {
  const Term term = context_.node.core().term();
  if (std::exchange(term_, term) != term || !context_.leads()) {
    cursor_.reset();
    joined_.reset();
    groups_.clear();
    batch_.reset();
    service_.last_error.clear();
  }
  service_.backlog = groups_.size() + (batch_ ? 1 : 0);
  if (!context_.leads()) return after(kLeadershipPoll, &WebhookSender::step);
  if (batch_) return transmit();
  if (is_batch_full()) return send_batch();
  PageRequest request{.cursor = cursor_.value_or(sql::ChangeCursor{}),
                      .style = {.schema_events = options_.schema_events}};
  if (!cursor_) request.bytes = 0;
  read_changes(context_, std::move(request),
               [this, applied = context_.node.applied()](Result<sql::ChangePage> page) {
                 if (!page) {
                   service_.last_error = "cannot read the change log: " + page.error().text;
                   return after(options_.min_backoff, &WebhookSender::step);
                 }
                 const bool is_idle = !page->state || (cursor_ && page->is_last);
                 take(std::move(*page));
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
                             .number = part.number / kPartsPerGroup,
                             .events = ""}};
  Group& group = *joined_;
  group.head.has_more = part.has_more;
  group.bytes += part.events.size();
  if (!part.events.empty()) group.events.push_back(std::move(part.events));
  if (part.has_more && (part.number + 1) % kPartsPerGroup != 0) return;
  if (groups_.empty()) due_ = context_.clock.now() + options_.max_batch_delay;
  if (group.bytes > 0 || group.head.number > 0) groups_.push_back(std::move(group));
  joined_.reset();
}

bool WebhookSender::is_batch_full() const {
  std::size_t bytes = 0;
  for (const Group& group : groups_) bytes += group.bytes;
  return groups_.size() >= options_.max_batch_size || bytes >= kBatchBytes;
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

void WebhookSender::send_batch() {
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
  std::vector<Group> groups;
  std::size_t bytes = 0;
  std::uint64_t through = 0;
  while (!groups_.empty() && groups.size() < options_.max_batch_size && bytes < kBatchBytes) {
    const Group& group = groups.emplace_back(std::move(groups_.front()));
    groups_.pop_front();
    bytes += group.bytes;
    if (!group.head.has_more) through = group.head.index;
  }
  if (LOCKSTEP_BUG(webhook_mark_early)) accept(through);
  work_then(
      context_, bytes > kLongBody,
      [start, taken = std::make_shared<std::vector<Group>>(std::move(groups))] {
        return std::make_shared<const std::string>(body_of(start, std::move(*taken)));
      },
      [this, through](std::shared_ptr<const std::string> body) {
        batch_ =
            Batch{.body = std::move(body), .through = through, .backoff = options_.min_backoff};
        step();
      });
}

void WebhookSender::transmit() {
  if (batch_->attempts++ > 0) ++service_.retries;
  service_.bytes_sent += batch_->body->size();
  service_.transmit(batch_->body,
                    context_.life.guard([this](const Status& status) { sent(status); }));
}

void WebhookSender::accept(std::uint64_t through) {
  service_.accepted_index = std::max(service_.accepted_index, through);
}

void WebhookSender::sent(const Status& status) {
  if (status) {
    ++service_.batches_sent;
    if (!std::exchange(service_.last_error, {}).empty())
      log(LogLevel::info, service_.sink + " accepts changes again");
  } else {
    ++service_.attempts_failed;
    service_.last_error = status.error().text;
    const TimePoint now = context_.clock.now();
    if (now >= next_warning_) {
      next_warning_ = now + kWarningInterval;
      log(LogLevel::warning, fmt::format("cannot deliver changes to {} (attempt {}): {}",
                                         service_.sink, batch_->attempts, service_.last_error));
    }
    if (batch_->attempts != options_.max_attempts) {
      if (options_.is_exponential)
        batch_->backoff = std::min(2 * batch_->backoff, options_.max_backoff);
      return after(batch_->backoff, &WebhookSender::step);
    }
    ++service_.batches_abandoned;
    log(LogLevel::warning,
        fmt::format("dropped a batch of changes up to index {} after {} attempts "
                    "(transmit_max_retries); GET /db/changes still has them",
                    batch_->through, batch_->attempts));
  }
  accept(batch_->through);
  batch_.reset();
  step();
}

}  // namespace lockstep::api
