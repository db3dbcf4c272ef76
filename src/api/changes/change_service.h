// ChangeService is what -cdc-config sets up: the options of capture and of the webhook, and the
// counters, which last for the life of the process. Event-loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/time.h"
#include "sql/changes/capture_options.h"
#include "sql/changes/change_format.h"

namespace lockstep::api {

struct WebhookOptions {
  std::string service_id;
  bool schema_events = false;  // SCHEMA and LOAD events, which rqlite's consumers do not expect.
  std::uint64_t max_batch_size = 10;
  Duration max_batch_delay = milliseconds(200);
  Duration high_watermark_interval = seconds(1);
  std::uint64_t max_attempts = 0;  // 0: no limit.
  bool is_exponential = false;
  Duration min_backoff = seconds(1);
  Duration max_backoff = seconds(30);
};

// The outcome of one attempt to deliver a batch.
struct WebhookReply {
  std::string error = {};    // Empty if the batch was accepted.
  unsigned http_status = 0;  // 0 if there was no response.
};

struct ChangeService {
  using SentFn = std::move_only_function<void(WebhookReply)>;

  std::shared_ptr<sql::CaptureOptions> capture = std::make_shared<sql::CaptureOptions>();
  WebhookOptions webhook = {};
  // Sends one body, and calls `sent` in a later task. Empty if there is no webhook.
  std::function<void(std::shared_ptr<const std::string> body, SentFn sent)> transmit = {};
  std::string sink = "feed";  // For /status and the log. It holds no secret.

  std::optional<sql::ChangeLogState> log_state = {};  // As this node last read it.
  std::uint64_t accepted_index = 0;  // The webhook has accepted all commits up to here from us.
  std::uint64_t backlog = 0;         // Batches and commits that were read and wait to be sent.
  std::string last_error = {};       // Empty after a success.
  // When the oldest commit was made that this leader has not delivered. Absent if there is none.
  std::optional<WallTime> waiting_since = {};
  std::uint64_t overflows = 0;  // How often this leader saw that undelivered commits were removed.
  std::uint64_t batches_sent = 0;
  std::uint64_t attempts_failed = 0;
  std::uint64_t retries = 0;
  std::uint64_t batches_abandoned = 0;
  std::uint64_t bytes_sent = 0;
  std::uint64_t open_feeds = 0;
};

}  // namespace lockstep::api
