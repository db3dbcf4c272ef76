#include "sim/apptest/serve/features/background.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "host/cdc/webhook_client.h"

namespace lockstep::sim {
namespace {

// An application that has sent nothing for this long may be waiting for changes.
constexpr auto kQuietAfter = std::chrono::milliseconds(5);
constexpr auto kBacklogSlice = std::chrono::milliseconds(10);
// Without a backlog, time passes in whole steps of this length. Shorter pauses of the application
// therefore do not change a run.
constexpr auto kIdleStep = std::chrono::milliseconds(1'000);
// The webhook's handler may need a lock that a client holds until its open request has a response.
constexpr auto kWebhookHoldMax = std::chrono::milliseconds(250);

}  // namespace

Background::Background(Session& session) : session_(session) {
  const FeatureOptions& options = session.options().features;
  if (options.webhook_url.empty()) return;
  host::CdcConfig config;
  config.endpoint = options.webhook_url;
  config.transmit_timeout = options.webhook_timeout;
  auto client = host::WebhookClient::open(config);
  replied_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  CHECK(client.has_value() && replied_ >= 0);  // The flag's check has loaded libcurl.
  client_ = std::move(*client);
}

Background::~Background() {
  if (attempt_.valid()) {
    client_->cancel();
    attempt_.wait();
  }
  if (replied_ >= 0) ::close(replied_);
}

void Background::exchange() {
  if (eventfd_t count = 0; attempt_.valid() && ::eventfd_read(replied_, &count) == 0) {
    attempt_.get();
    session_.finish_webhook(std::move(reply_));
    active_at_ = held_until_ = RealClock::now();
  }
  auto body = session_.features().webhook().begin();
  if (body == nullptr) return;
  held_until_ = RealClock::now() + kWebhookHoldMax;
  attempt_ = std::async(std::launch::async, [this, body = std::move(body)] {
    reply_ = client_->post(*body);
    ::eventfd_write(replied_, 1);
  });
}

// The request may come from the webhook's handler, which then cannot reply before time passes.
void Background::note_request() {
  active_at_ = held_until_ = RealClock::now();
}

bool Background::holds_time() const {
  return attempt_.valid() && RealClock::now() < held_until_;
}

std::chrono::milliseconds Background::patience(std::chrono::milliseconds wait) const {
  const auto until = [wait](RealClock::time_point end) {
    return std::clamp(std::chrono::ceil<std::chrono::milliseconds>(end - RealClock::now()),
                      std::chrono::milliseconds(), wait);
  };
  const Features& features = session_.features();
  if (holds_time()) return until(held_until_);
  if (!features.is_watched()) return wait;
  if (!features.has_backlog()) return until(active_at_ + kIdleStep);
  if (session_.paces_background()) return std::min(wait, kBacklogSlice);
  return until(active_at_ + kQuietAfter);
}

void Background::pass_time(Duration elapsed) {
  const Features& features = session_.features();
  if (holds_time() || !features.is_watched()) return;
  const bool has_backlog = features.has_backlog();
  if (RealClock::now() < active_at_ + (has_backlog ? kQuietAfter : kIdleStep)) return;
  Duration span = has_backlog ? kBacklogSlice : kIdleStep;
  if (has_backlog && session_.paces_background()) span = std::min(span, elapsed);
  const std::uint64_t outputs = features.outputs();
  session_.step(span);
  if (!has_backlog || features.outputs() != outputs) active_at_ = RealClock::now();
}

}  // namespace lockstep::sim
