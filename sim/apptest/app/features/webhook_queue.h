// WebhookQueue stands between the nodes, which send batches of changes in virtual time, and the
// application's webhook, which receives them in real time, one at a time. The nodes run the real
// sender, so its retries and the duplicates after a change of leader are those of a real cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "api/changes/change_service.h"
#include "sim/machine/machine.h"

namespace lockstep::sim {

// One attempt that has ended, for the journal.
struct WebhookAttempt {
  std::size_t node = 0;
  std::uint64_t first_index = 0;
  std::uint64_t last_index = 0;
  bool is_duplicate = false;  // The application had already accepted `first_index`.
  std::string result = {};
};

class WebhookQueue {
 public:
  // ChangeService::transmit of the present process of `machine`. A process sends one batch at a
  // time, and the batches of dead processes are dropped, which bounds the queue.
  void add(Machine& machine, std::shared_ptr<const std::string> body,
           api::ChangeService::SentFn sent);
  // Returns the body to post next, or null if there is none or an attempt is in flight.
  std::shared_ptr<const std::string> begin();
  // Gives the sender the application's reply. Precondition: is_in_flight().
  WebhookAttempt finish(api::WebhookReply reply);
  // The next batch that the application accepts counts as failed, and is sent again.
  void lose_next_response() { loses_response_ = true; }

  [[nodiscard]] bool is_in_flight() const { return is_in_flight_; }
  // The number of calls of add().
  [[nodiscard]] std::uint64_t added() const { return added_; }
  // The application does not respond, or keeps refusing. It needs real time to recover.
  [[nodiscard]] bool is_failing() const;

 private:
  struct Batch {
    Machine* machine = nullptr;
    std::shared_ptr<Gate> process;
    std::shared_ptr<const std::string> body;
    api::ChangeService::SentFn sent;
  };

  std::deque<Batch> batches_;
  bool is_in_flight_ = false;  // The first batch is.
  bool loses_response_ = false;
  std::uint64_t added_ = 0;
  std::uint64_t accepted_index_ = 0;
  unsigned refusals_ = 0;  // In a row.
  bool is_unreachable_ = false;
};

}  // namespace lockstep::sim
