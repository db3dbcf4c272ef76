// WebhookSender delivers the change log to the webhook while this node leads: one batch at a time,
// in order, each until it is accepted. A batch that is too large for the receiver is split, and one
// that is given up is replaced by a GAP event. The high-water mark is stored in the replicated log,
// so the next leader repeats only what was accepted since the mark was last stored. On every node
// it also keeps ChangeService::log_state current. Event-loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/changes/change_service.h"
#include "api/request/context.h"
#include "sql/changes/change_query.h"

namespace lockstep::api {

class WebhookSender {
 public:
  // Precondition: the context has `changes` and `turns`, and is destroyed together with this.
  explicit WebhookSender(Context& context);

 private:
  // A commit, or up to 64 stored parts of one. Its events are joined on a worker, being many MiB.
  struct Group {
    sql::ChangePart head;  // Without events.
    std::vector<std::string> events = {};
    std::size_t bytes = 0;
  };
  struct Batch {
    std::shared_ptr<const std::string> body = {};
    sql::ChangePart first;  // The heads of its first and last group.
    sql::ChangePart last = {};
    std::size_t groups = 0;
    std::size_t bytes = 0;      // Of the groups.
    std::uint64_t through = 0;  // It completes the commits up to this index.
    bool is_gap = false;        // The body only reports that the groups were given up.
    std::uint64_t attempts = 0;
    Duration backoff{};
  };

  void after(Duration pause, void (WebhookSender::*next)());
  void tick();
  void note_state(const std::optional<sql::ChangeLogState>& state);
  void store_mark();
  void step();
  void rewind();
  void publish_backlog();
  void take(sql::ChangePage page);
  void skip_gap(std::uint64_t floor);
  void add_part(sql::ChangePart part);
  [[nodiscard]] bool is_batch_full() const;
  void send_batch();
  [[nodiscard]] std::string body_start() const;
  static std::string body_of(std::string start, std::vector<Group> groups);
  void transmit();
  void sent(const WebhookReply& reply);
  void failed(const WebhookReply& reply);
  void split_batch();
  void replace_by_gap(const std::string& cause);
  void finish_batch();
  void accept(std::uint64_t through);
  void log(LogLevel level, const std::string& text) const;

  Context& context_;
  ChangeService& service_;
  const WebhookOptions& options_;
  Term term_;  // The rest is reset when the term changes.
  std::optional<sql::ChangeCursor> cursor_;
  std::optional<Group> joined_;  // The parts that were read of the next group.
  std::deque<Group> groups_;     // They wait for a batch.
  TimePoint due_;                // When the first of them must go.
  std::optional<Batch> batch_;
  std::size_t batch_bytes_;  // The limit for a batch of several groups. Status 413 lowers it.
  TimePoint next_warning_;
  bool is_storing_mark_ = false;
};

}  // namespace lockstep::api
