// Features gives the cluster of a session what FeatureOptions ask for: the change feed, the
// webhook, users, cluster settings and a database to start from. It also knows when the application
// may be waiting for the feed or the webhook, which need virtual time although no request is open.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/http/message.h"
#include "sim/apptest/app/clients/journal.h"
#include "sim/apptest/app/features/feature_options.h"
#include "sim/apptest/app/features/feed_streams.h"
#include "sim/apptest/app/features/webhook_queue.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class Features {
 public:
  // `options` outlives it, and it outlives the world.
  explicit Features(const FeatureOptions& options);
  ~Features();
  Features(const Features&) = delete;
  Features& operator=(const Features&) = delete;

  // Call this before the world starts. With users, its swarm must have `admin.users`.
  void attach(World& world);
  // Call this once the cluster has formed. It changes the settings, and lets time pass.
  void finish_setup();
  // Call this after every event, with the newest committed index.
  void poll(LogIndex committed);

  // Gives a request for the feed a place among those with SQL, so that faults can hit it.
  void describe(const api::Request& request, RequestRecord& record) const;
  // Machine::handle(), through feeds() if the request follows the feed.
  bool send(std::uint64_t id, Machine& machine, api::Request request, api::Responder::Sink answer);
  // WebhookQueue::finish(). Returns the attempt's entry for the journal, which will have this ID.
  RequestRecord finish_webhook(std::uint64_t id, api::WebhookReply reply);

  // It grows whenever a feed or the webhook has something new for the application.
  [[nodiscard]] std::uint64_t outputs() const { return feed_outputs_ + webhook_.added(); }
  // A feed is open, or there is a webhook.
  [[nodiscard]] bool is_watched() const;
  // Changes may be on their way to a feed or the webhook. This ends by itself as time passes,
  // unless the webhook keeps failing.
  [[nodiscard]] bool has_backlog() const;

  struct Duplicate {
    std::uint64_t request = 0;  // Its ID in the journal.
    std::string advice;
  };
  // The first batch that the webhook received again after it had accepted it.
  [[nodiscard]] const std::optional<Duplicate>& duplicate() const { return duplicate_; }

  [[nodiscard]] FeedStreams& feeds() { return feeds_; }
  [[nodiscard]] WebhookQueue& webhook() { return webhook_; }
  [[nodiscard]] const WebhookQueue& webhook() const { return webhook_; }

 private:
  class FileAccess;

  std::shared_ptr<api::ChangeService> new_change_service(const env::Clock& clock);
  void turn_on(std::string_view setting);

  const FeatureOptions& options_;
  World* world_ = nullptr;
  std::unique_ptr<FileAccess> access_;
  FeedStreams feeds_;
  WebhookQueue webhook_;
  std::vector<std::shared_ptr<const api::ChangeService>> services_;  // The newest of each machine.
  std::uint64_t feed_outputs_ = 0;
  LogIndex committed_;
  TimePoint changed_at_{};  // When a change last moved towards the application.
  std::optional<Duplicate> duplicate_;
};

}  // namespace lockstep::sim
