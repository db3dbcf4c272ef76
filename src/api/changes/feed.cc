#include "api/changes/feed.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/changes/change_json.h"
#include "api/changes/change_service.h"
#include "api/json/json_object.h"
#include "api/request/replies.h"
#include "api/text/go_format.h"
#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Tunable<Duration> kHeartbeatInterval{"feed_heartbeat_interval", seconds(10)};
constexpr Duration kSlowClientPause = milliseconds(20);
// A node with -cdc-config waits this long for a new leader to start the change log.
constexpr Tunable<Duration> kStartPatience{"feed_start_timeout", seconds(3)};
// A node that does not know a position tries this long to catch up with the leader.
constexpr Tunable<Duration> kCatchUpTimeout{"feed_catch_up_timeout", seconds(10)};
constexpr std::size_t kClusterIdDigits = 32;
constexpr char kClusterIdHeader[] = "X-Lockstep-Cluster-Id";

struct FeedRequest {
  std::optional<std::uint64_t> since;
  std::string cluster_id;  // The cluster that `since` comes from. Empty: the client did not say.
  // The commit_timestamp of the line that `since` comes from. 0: the client has none. Absent: the
  // client does not use them, and expects event IDs without one.
  std::optional<std::int64_t> timestamp;
  bool is_sse = false;
  bool follows = true;
};

std::string_view header_of(const Request& request, std::string_view name) {
  for (const auto& [key, value] : request.headers)
    if (key == name) return value;
  return "";
}

bool is_cluster_id(std::string_view text) {
  return text.size() == kClusterIdDigits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool accepts_event_stream(const Request& request) {
  return header_of(request, "accept").contains("text/event-stream");
}

std::string error_line(unsigned status, std::string_view text, bool is_sse) {
  const std::string json = JsonObject().text("error", text).number("status", status).print();
  return is_sse ? "event: error\ndata: " + json + "\n\n" : json + "\n";
}

// A browser that reconnects repeats its URL, so Last-Event-ID overrides `since` and its timestamp.
// In the form CLUSTER_ID:INDEX[:TIMESTAMP], it also overrides `cluster_id`.
Result<FeedRequest> feed_request(const Exchange& exchange) {
  TRY_ASSIGN(const Target target, parse_target(exchange.request.target));
  TRY_ASSIGN(const QueryValues query, parse_query(target.raw_query));
  FeedRequest feed;
  std::string_view since = header_of(exchange.request, "last-event-id");
  std::string_view timestamp;
  if (const std::string* const given = query.find("since_timestamp")) {
    feed.timestamp = 0;
    if (since.empty()) timestamp = *given;
  }
  if (const std::size_t colon = since.find(':'); colon != std::string_view::npos) {
    feed.cluster_id = since.substr(0, colon);
    since.remove_prefix(colon + 1);
  } else if (const std::string* const cluster_id = query.find("cluster_id")) {
    feed.cluster_id = *cluster_id;
  }
  if (const std::size_t colon = since.find(':'); colon != std::string_view::npos) {
    timestamp = since.substr(colon + 1);
    since = since.substr(0, colon);
  }
  if (!feed.cluster_id.empty() && !is_cluster_id(feed.cluster_id))
    return fail(Errc::invalid, "the cluster ID must be 32 hexadecimal digits in lower case");
  const std::string* const parameter = query.find("since");
  if (since.empty() && parameter != nullptr) since = *parameter;
  if (!since.empty()) {
    const auto index = parse_integer(since);
    if (!index || *index < 0 || std::cmp_greater(*index, sql::ChangeCursor::kIndexMax))
      return fail(Errc::invalid, "since and Last-Event-ID must be a log index, such as 0 or 1234");
    feed.since = static_cast<std::uint64_t>(*index);
  }
  if (!timestamp.empty()) {
    feed.timestamp = parse_integer(timestamp);
    if (!feed.timestamp || (*feed.timestamp != 0 && !feed.since))
      return fail(Errc::invalid,
                  "since_timestamp must be the commit_timestamp of the line whose index is since");
  }
  const std::string& format = exchange.params.format;
  if (!format.empty() && format != "sse" && format != "jsonl")
    return fail(Errc::invalid, "fmt must be jsonl or sse");
  feed.is_sse = format.empty() ? accepts_event_stream(exchange.request) : format == "sse";
  const std::string* const follow = query.find("follow");
  if (follow != nullptr && !follow->empty() && *follow != "true" && *follow != "false")
    return fail(Errc::invalid, "follow must be true or false");
  feed.follows = follow == nullptr || *follow != "false";
  return feed;
}

// It is owned by the callback that it waits for.
class Feed : public std::enable_shared_from_this<Feed> {
 public:
  Feed(Context& context, ExchangePtr exchange, const FeedRequest& request)
      : context_(context),
        exchange_(std::move(exchange)),
        request_(request),
        service_(context.options.changes),
        cursor_{.since = request.since.value_or(context.node.applied().value)} {
    if (service_) ++service_->open_feeds;
  }
  // The node drops an unfinished feed when it closes. The context may be gone by then.
  ~Feed() {
    if (service_) --service_->open_feeds;
    if (!is_answered_ && !LOCKSTEP_BUG(feed_ends_silently))
      fail_with(503,
                "this node is closing its database, to install a snapshot, to repair it or to "
                "exit; resume the feed on any node");
  }
  Feed(const Feed&) = delete;
  Feed& operator=(const Feed&) = delete;

  void read() {
    if (exchange_->client_left()) return finish();
    if (context_.options.is_stopping && context_.options.is_stopping())
      return fail_with(503, "this node is shutting down; resume the feed on another node");
    if (!has_begun_ && position_error()) return catch_up();
    if (has_begun_ && !exchange_->responder.outlet()->has_room()) {
      context_.options.turns->at(context_.clock.now() + kSlowClientPause,
                                 context_.life.guard(reading_again()));
      return;
    }
    applied_ = context_.node.applied();
    const EventStyle style{.tables = exchange_->params.tables,
                           .blob_array = exchange_->params.render.blob_array,
                           .typed_reals = true};
    read_changes(context_, {.cursor = cursor_, .style = style, .applied = applied_.value},
                 [self = shared_from_this()](Result<sql::ChangePage> page) {
                   page ? self->take(*page) : self->fail_with(503, page.error().text);
                 });
  }

 private:
  std::move_only_function<void()> reading_again() {
    return [self = shared_from_this()] { self->read(); };
  }

  // Returns why the requested position is not in the log that this node has applied.
  [[nodiscard]] std::optional<std::string> position_error() const {
    const std::string cluster_id = cluster_id_of(context_);
    if (!request_.cluster_id.empty() && request_.cluster_id != cluster_id)
      return fmt::format("the position comes from cluster {}, but this is cluster {}",
                         request_.cluster_id, cluster_id);
    const std::uint64_t applied = context_.node.applied().value;
    if (request_.since.value_or(0) <= applied) return std::nullopt;
    return fmt::format("index {} is beyond the last index that this cluster has committed, {}",
                       cursor_.since, applied);
  }

  // The node may merely lag. After a linearizable read it has applied every index that any node
  // could have served before this request, so only then is a position known to be wrong.
  void catch_up() {
    const Duration left = exchange_->started + kCatchUpTimeout() - context_.clock.now();
    if (left <= Duration{})
      return fail_with(503, fmt::format("this node is at index {} and could not catch up with a "
                                        "leader; try again, or resume the feed on another node",
                                        context_.node.applied().value));
    context_.node.read(
        node::ReadLevel::linearizable, sql::change_query({}, 0), left,
        context_.life.guard([self = shared_from_this()](const Result<node::Answer>& answer) {
          self->after_catch_up(answer.has_value());
        }));
  }

  void after_catch_up(bool is_current) {
    const auto error = position_error();
    if (!error) return read();
    if (!is_current)
      return await_changes(context_, context_.node.applied(), kClientCheck, reading_again());
    fail_with(410, *error +
                       ". The cluster was probably restored or recovered. Read the tables "
                       "again, then resume from there");
  }

  // The log does not know the stamp of a commit that release 0.2.0 removed. With a floor of 0 it
  // has removed none, so it has no commit up to the position.
  [[nodiscard]] bool is_of_other_history(const sql::ChangePage& page) const {
    const std::int64_t given = request_.timestamp.value_or(0);
    if (given == 0 || LOCKSTEP_BUG(feed_position_unchecked)) return false;
    return page.since_stamp != 0 ? page.since_stamp != given : page.state && page.state->floor == 0;
  }

  void take(const sql::ChangePage& page) {
    if (!page.state ||
        (LOCKSTEP_BUG(feed_off_on_follower) && context_.node.core().role() != raft::Role::leader))
      return wait_for_log();
    if (!page.is_retained && !request_.since && !has_begun_) {
      cursor_.since = page.state->floor;
      return read();
    }
    if (!page.is_retained)
      return fail_with(410, fmt::format("the changes after index {} are no longer retained; the "
                                        "oldest position is since={}. Read the tables again, then "
                                        "resume from there",
                                        cursor_.since, page.state->floor));
    if (!std::exchange(is_position_checked_, true) && is_of_other_history(page))
      return fail_with(410, fmt::format("the position at index {} follows a commit of timestamp "
                                        "{}, which this cluster does not have there. "
                                        "The cluster was probably restored from a copy of its "
                                        "disks. Read the tables again, then resume from there",
                                        cursor_.since, request_.timestamp.value_or(0)));
    cursor_.stamp = page.since_stamp;
    if (!has_begun_ && request_.follows) add_position();
    for (const sql::ChangePart& part : page.parts) add_part(part);
    cursor_ = page.next;
    const bool ends = (page.is_last && !request_.follows) || !exchange_->responder.outlet();
    const bool is_quiet = out_.empty() && context_.clock.now() - sent_at_ >= kHeartbeatInterval();
    if (cursor_.entry == 0 && (ends || (has_begun_ && is_quiet))) add_position();
    if (ends || !send()) return finish();
    page.is_last ? await_changes(context_, applied_, kClientCheck, reading_again()) : read();
  }

  void wait_for_log() {
    if (service_ && !has_begun_ && context_.clock.now() - exchange_->started < kStartPatience())
      return await_changes(context_, applied_, kClientCheck, reading_again());
    if (service_ && !context_.node.core().leader())
      return fail_with(503, "this node has no change log yet, and knows no leader; try again");
    fail_with(409, "change data capture is off; start every voter with -cdc-config=feed");
  }

  // A filter may leave no events in the rest of a commit, so a part waits until it is known whether
  // its line is the commit's last.
  void add_part(const sql::ChangePart& part) {
    if (!part.events.empty()) {
      if (held_) add_line(*held_);
      held_ = part;
    }
    if (!held_ || (part.has_more && !exchange_->params.tables.empty())) return;
    held_->has_more = part.has_more;
    add_line(*held_);
    held_.reset();
  }

  void add_position() { add_line({.index = cursor_.since, .stamp = cursor_.stamp, .events = ""}); }

  void add_line(const sql::ChangePart& part) {
    if (request_.is_sse && !part.has_more) {
      out_ += fmt::format("id: {}:{}", cluster_id_of(context_), part.index);
      out_ += request_.timestamp ? fmt::format(":{}\n", part.stamp) : "\n";
    }
    if (request_.is_sse) out_ += "data: ";
    append_group(out_, part);
    out_ += request_.is_sse ? "\n\n" : "\n";
  }

  [[nodiscard]] Response head() const {
    Response response = empty_response(200);
    response.headers = {
        {"Content-Type", request_.is_sse ? "text/event-stream" : "application/x-ndjson"},
        {"Cache-Control", "no-store"},
        {"X-Accel-Buffering", "no"},
        {kClusterIdHeader, cluster_id_of(context_)}};
    if (!context_.options.http_allow_origin.empty())
      response.headers.emplace_back("Access-Control-Expose-Headers", kClusterIdHeader);
    return response;
  }

  // Returns false if the client has gone.
  bool send() {
    if (out_.empty()) return true;
    Outlet& outlet = *exchange_->responder.outlet();
    if (!std::exchange(has_begun_, true)) {
      Response response = head();
      response.common = context_.common_headers;
      outlet.begin(std::move(response));
    }
    sent_at_ = context_.clock.now();
    return outlet.put(std::exchange(out_, {}));
  }

  void finish() { answer(has_begun_ ? Response{} : head()); }

  void answer(Response response) {
    is_answered_ = true;
    response.body += out_;
    exchange_->responder.answer(std::move(response));
  }

  // This does not use the context.
  void fail_with(unsigned status, std::string_view text) {
    if (!has_begun_)
      return answer(in_event_source_form(exchange_->request, text_response(status, text)));
    out_ += error_line(status, text, request_.is_sse);
    answer({});
  }

  Context& context_;
  const ExchangePtr exchange_;
  const FeedRequest request_;
  const std::shared_ptr<ChangeService> service_;  // Null on a node without -cdc-config.
  sql::ChangeCursor cursor_;
  LogIndex applied_;  // When the last read began.
  std::optional<sql::ChangePart> held_;
  std::string out_;
  TimePoint sent_at_;
  bool is_position_checked_ = false;
  bool has_begun_ = false;
  bool is_answered_ = false;
};

}  // namespace

void serve_changes(Context& context, ExchangePtr exchange) {
  if (context.options.turns == nullptr)
    return exchange->responder.answer(not_implemented("the change feed"));
  const auto request = feed_request(*exchange);
  if (!request) return exchange->responder.answer(text_response(400, request.error().text));
  std::make_shared<Feed>(context, std::move(exchange), *request)->read();
}

// The event repeats the ID, because the HTML standard lets an event without one reset it.
Response in_event_source_form(const Request& request, Response response) {
  const std::string_view target = request.target;
  if (response.status != 503 || target.substr(0, target.find('?')) != "/db/changes" ||
      !accepts_event_stream(request))
    return response;
  if (response.body.ends_with('\n')) response.body.pop_back();
  const std::string_view id = header_of(request, "last-event-id");
  return {.headers = {{"Content-Type", "text/event-stream"}, {"Cache-Control", "no-store"}},
          .body = (id.empty() ? "" : fmt::format("id: {}\n", id)) +
                  error_line(503, response.body, true)};
}

}  // namespace lockstep::api
