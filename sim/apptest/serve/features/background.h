// Background runs what the cluster sends without a request: it posts the webhook's batches to the
// application, and lets virtual time pass for them and for the open change feeds.
//
// Time passes that way only while the application is quiet, and stops whenever it gets something.
// Pending changes arrive without real waiting. Everything else follows real time: an idle feed's
// heartbeats, the retries of a failing webhook, open transactions, and faults on demand.
#pragma once

#include <chrono>
#include <future>
#include <memory>

#include "api/changes/change_service.h"
#include "sim/apptest/app/session.h"

namespace lockstep::host {
class WebhookClient;
}  // namespace lockstep::host

namespace lockstep::sim {

class Background {
 public:
  // `session` outlives it.
  explicit Background(Session& session);
  // Cancels an attempt that is in flight.
  ~Background();
  Background(const Background&) = delete;
  Background& operator=(const Background&) = delete;

  // Readable when the webhook has replied; -1 without a webhook.
  [[nodiscard]] int descriptor() const { return replied_; }
  // Passes the webhook's reply to the session, and posts the next batch. It does not block.
  void exchange();
  // The application has sent a request.
  void note_request();

  // Virtual time should stand still, even for open requests, because the webhook has just been
  // given a batch. That makes its reply arrive at the same virtual time in every run.
  [[nodiscard]] bool holds_time() const;
  // The next two apply while no request is open, or while holds_time().
  // How long the caller may wait for the application before it calls pass_time(); at most `wait`.
  [[nodiscard]] std::chrono::milliseconds patience(std::chrono::milliseconds wait) const;
  // `elapsed` is the real time since the last call.
  void pass_time(Duration elapsed);

 private:
  using RealClock = std::chrono::steady_clock;

  Session& session_;
  int replied_ = -1;  // An eventfd.
  std::unique_ptr<host::WebhookClient> client_;
  std::future<void> attempt_;  // Its thread writes `reply_`, and then `replied_`.
  api::WebhookReply reply_;
  RealClock::time_point active_at_ = RealClock::now();  // When the application last had a part.
  RealClock::time_point held_until_;
};

}  // namespace lockstep::sim
