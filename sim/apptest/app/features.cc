#include "sim/apptest/app/features.h"

#include <fmt/format.h>

#include <utility>

#include "api/auth/users.h"
#include "api/http/url.h"
#include "api/request/access.h"
#include "base/check.h"
#include "base/hash.h"
#include "sim/apptest/app/features/start_database.h"
#include "sim/features/admin/users.h"
#include "sim/machine/trace_event.h"

namespace lockstep::sim {
namespace {

// A feed reads a commit 10 ms after its node has applied it, and a new leader's webhook sender
// starts within 100 ms.
constexpr Duration kChangesSettle = milliseconds(150);
// A follower learns of a commit with the next heartbeat. A poll of the feed waits for that, so that
// only a fault makes it miss an acknowledged write.
constexpr Duration kPollDelay = milliseconds(100);
constexpr std::size_t kFeedQueryBytesShown = 70;

// The query of a request for the change feed.
std::optional<std::string> feed_query(const api::Request& request) {
  auto target = api::parse_target(request.target);
  if (request.method != "GET" || !target || target->path != "/db/changes") return std::nullopt;
  return std::move(target->raw_query);
}

bool follows_feed(const api::Request& request) {
  const auto query = feed_query(request);
  if (!query) return false;
  const api::QueryValues values = api::parse_query(*query).value_or(api::QueryValues());
  const std::string* const follow = values.find("follow");
  return follow == nullptr || *follow != "false";
}

}  // namespace

// The users of --auth. Unlike the server, it compares a password with its hash at once.
class Features::FileAccess final : public api::Access {
 public:
  explicit FileAccess(const FeatureOptions& options) : options_(options), users_(*options.users) {}

  void ask(const api::Rule& rule, std::optional<Login> login, Done done) override {
    using Judgement = api::Users::Judgement;
    const Judgement judgement = is_enforced ? users_.judge(rule, login) : Judgement::allowed;
    const bool is_allowed = judgement == Judgement::allowed ||
                            (judgement == Judgement::depends && users_.may(rule, login->user) &&
                             options_.password_fits(login->password, users_.hash_for(login->user)));
    done(is_allowed ? Verdict::allowed : Verdict::denied);
  }

  [[nodiscard]] bool may(const api::Rule& rule, std::string_view user) const override {
    return !is_enforced || rule.allows(users_.everybody()) || users_.may(rule, user);
  }

  bool is_enforced = false;  // The setup needs no user of the file.

 private:
  const FeatureOptions& options_;
  const api::Users& users_;
};

Features::Features(const FeatureOptions& options) : options_(options) {}
Features::~Features() = default;

void Features::attach(World& world) {
  world_ = &world;
  services_.resize(world.size());
  if (options_.users) {
    access_ = std::make_unique<FileAccess>(options_);
    users_of(world)->replace_by(*access_);
  }
  if (options_.changes)
    world.on_change_service = [this](const env::Clock& clock, env::Turns& /*turns*/) {
      return new_change_service(clock);
    };
  if (options_.database) options_.database->install(world);
}

std::shared_ptr<api::ChangeService> Features::new_change_service(const env::Clock& clock) {
  std::size_t node = 0;
  while (&world_->machine(node).clock() != &clock) ++node;
  auto service = std::make_shared<api::ChangeService>(*options_.changes);
  // The capture options also hold counters of the process, so they cannot be shared or copied.
  const sql::CaptureOptions& capture = *options_.changes->capture;
  service->capture = std::make_shared<sql::CaptureOptions>();
  service->capture->table_filter = capture.table_filter;
  service->capture->row_ids_only = capture.row_ids_only;
  service->capture->retention_bytes = capture.retention_bytes;
  service->capture->retention_ms = capture.retention_ms;
  service->capture->has_webhook = capture.has_webhook;
  if (!options_.webhook_url.empty())
    service->transmit = [this, node](auto body, auto sent) {
      webhook_.add(world_->machine(node), std::move(body), std::move(sent));
    };
  services_[node] = service;
  return service;
}

void Features::turn_on(std::string_view setting) {
  const auto response =
      world_->ask(world_->leader().value_or(0), {.method = "POST",
                                                 .target = "/settings",
                                                 .headers = {},
                                                 .body = fmt::format(R"({{"{}":true}})", setting)});
  CHECK(response && response->status == 200);
}

void Features::finish_setup() {
  if (options_.concurrent_transactions) turn_on("concurrent_transactions");
  if (options_.stream_foreign_keys) turn_on("stream_foreign_keys");
  if (access_) access_->is_enforced = true;
}

void Features::poll(LogIndex committed) {
  if (!options_.changes) return;
  const bool has_news = feeds_.poll();
  if (has_news) ++feed_outputs_;
  if (std::exchange(committed_, committed) != committed || has_news ||
      feeds_.lags_behind(committed))
    changed_at_ = world_->now();
}

void Features::describe(const api::Request& request, RequestRecord& record) const {
  const auto query = options_.changes ? feed_query(request) : std::nullopt;
  if (!query) return;
  record.place.emplace();
  record.sql = abbreviate(*query, kFeedQueryBytesShown);
  // A request without a fingerprint could be taken for the source of a write.
  record.fingerprint = hash64(request.target);
}

bool Features::send(std::uint64_t id, Machine& machine, api::Request request,
                    api::Responder::Sink answer) {
  if (options_.changes && follows_feed(request))
    return feeds_.open(id, machine, std::move(request), std::move(answer));
  const bool is_early_poll = options_.changes && feed_query(request) && machine.running() &&
                             machine.node().applied() < committed_;
  if (!is_early_poll) return machine.handle(std::move(request), std::move(answer));
  world_->queue().after(
      kPollDelay, [&machine, request = std::move(request), answer = std::move(answer)]() mutable {
        machine.handle(std::move(request), std::move(answer));
      });
  return true;
}

RequestRecord Features::finish_webhook(std::uint64_t id, api::WebhookReply reply) {
  WebhookAttempt attempt = webhook_.finish(std::move(reply));
  changed_at_ = world_->now();
  RequestRecord record;
  record.id = id;
  record.sent = world_->now();
  record.node = attempt.node;
  record.route = "webhook";
  record.sql = fmt::format("index {}", attempt.first_index);
  if (attempt.last_index != attempt.first_index)
    record.sql += fmt::format(" to {}", attempt.last_index);
  if (attempt.is_duplicate) record.sql += " (duplicate)";
  record.outcome = check::Outcome::ok;
  record.result = std::move(attempt.result);
  if (attempt.is_duplicate && !duplicate_)
    duplicate_ = {
        .request = id,
        .advice = fmt::format(
            "The webhook received a commit twice; store the last index together with its effects, "
            "and ignore any index that is not above it. Delivery is at least once: n{} sent index "
            "{} again after the webhook had accepted it.",
            attempt.node + 1, attempt.first_index)};
  return record;
}

bool Features::is_watched() const {
  return !feeds_.empty() || !options_.webhook_url.empty();
}

bool Features::has_backlog() const {
  if (!is_watched()) return false;
  const auto leader = world_->leader();
  return !leader || services_[*leader]->backlog > 0 || feeds_.lags_behind(committed_) ||
         world_->now() - changed_at_ < kChangesSettle;
}

}  // namespace lockstep::sim
