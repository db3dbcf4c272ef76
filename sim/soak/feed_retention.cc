#include "sim/soak/feed_retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <set>
#include <utility>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kDocumentedFeedBytes = std::uint64_t{256} << 20U;
// Deletion goes a little beyond the limit, and ends within a commit.
constexpr std::uint64_t kFeedBytesSlack = 1U << 20U;
// The log waits until a 64th of the retention has expired, which is 22.5 minutes.
constexpr Duration kFeedDeletionBegins = kDocumentedRetention + (kDocumentedRetention / 64);
// A deletion is overdue at this time after the end of the retention.
constexpr Duration kFeedDeletionDelay = std::chrono::minutes(30);
// Changes are deleted only by later commits. Each must delete at least this much of what is
// overdue.
constexpr std::uint64_t kDeletedBytesPerCommit = 512U << 10U;
constexpr Duration kFeedBound = std::chrono::minutes(2);

// Reads the number behind the next `label`, and moves `text` behind that label.
std::int64_t number_after(std::string_view& text, std::string_view label) {
  const std::size_t at = text.find(label);
  text.remove_prefix(at == std::string_view::npos ? text.size() : at + label.size());
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

}  // namespace

FeedRetentionOracle::FeedRetentionOracle(AgedCluster& cluster)
    : cluster_(cluster), rng_(cluster.world.rng().derive("aged feed")) {
  cluster.webhook = [this](const std::string& body) { return receive(body); };
}

// No value of the workload can contain these labels, so searching for them replaces a parser.
std::vector<FeedRetentionOracle::InsertEvent> FeedRetentionOracle::inserts_in(
    std::string_view json) {
  constexpr std::string_view kCommit = R"({"index":)";
  constexpr std::string_view kInsert = R"("op":"INSERT","table":"events","new_row_id":)";
  std::vector<InsertEvent> events;
  while (!json.empty()) {
    const auto index = static_cast<std::uint64_t>(number_after(json, kCommit));
    std::string_view commit = json.substr(0, json.find(kCommit));
    json.remove_prefix(commit.size());
    while (const std::int64_t id = number_after(commit, kInsert))
      events.push_back({.index = index, .id = id, .token = number_after(commit, R"("token":)")});
  }
  return events;
}

bool FeedRetentionOracle::is_in_ledger(const InsertEvent& event) const {
  const RowCommit* commit = cluster_.ledger.find(event.id);
  return commit != nullptr && commit->index == event.index && commit->write.token == event.token;
}

bool FeedRetentionOracle::receive(const std::string& body) {
  if (is_webhook_down) return false;
  for (const InsertEvent& event : inserts_in(body)) {
    if (event.id <= delivered_id_) continue;
    cluster_.expect("webhook missed a change", event.id == delivered_id_ + 1,
                    "the webhook got row {} at index {} after row {}", event.id, event.index,
                    delivered_id_);
    delivered_id_ = event.id;
    unchecked_deliveries_.push_back(event);
  }
  return true;
}

void FeedRetentionOracle::check_webhook() {
  if (!cluster_.profile.has_webhook) return;
  if (!is_webhook_down) {
    const std::int64_t newest = cluster_.ledger.newest().id;
    const bool was_behind = delivered_id_ < newest;
    cluster_.world.run_until([&] { return delivered_id_ >= newest; }, kFeedBound);
    cluster_.expect("webhook missed a change", delivered_id_ == newest,
                    "the webhook has row {} of {} after {} s", delivered_id_, newest,
                    kFeedBound / seconds(1));
    if (was_behind) cluster_.settle();
  }
  for (const InsertEvent& event : std::exchange(unchecked_deliveries_, {}))
    cluster_.expect("change feed differs from the database", is_in_ledger(event),
                    "the webhook got row {} with token {} at index {}, which no client wrote",
                    event.id, event.token, event.index);
}

// Also checks that nothing was deleted too early since the last call.
bool FeedRetentionOracle::read_extent() {
  // The extent of the change log and the stored keys come from the node's system tables. The feed
  // must have every commit above that floor, and the oldest key that is owed must still answer a
  // retry.
  static_assert(excluded("the system tables of an aged node"));
  const auto row = cluster_.query(
      "SELECT state.entry, oldest.position, newest.position + length(newest.events), oldest.stamp "
      "FROM sqlite_lockstep_changes state, sqlite_lockstep_changes oldest, "
      "sqlite_lockstep_changes newest WHERE state.id = 0 "
      "AND oldest.id = (SELECT min(id) FROM sqlite_lockstep_changes WHERE id > 0) "
      "AND newest.id = (SELECT max(id) FROM sqlite_lockstep_changes)");
  if (!row) return false;
  const std::uint64_t old_floor = log_.floor;
  log_ = {.floor = static_cast<std::uint64_t>(row->at(0)),
          .begin = static_cast<std::uint64_t>(row->at(1)),
          .end = static_cast<std::uint64_t>(row->at(2)),
          .oldest = cluster_.time_of({row->at(3)})};
  cluster_.sizes.feed_bytes = std::max(cluster_.sizes.feed_bytes, bytes());
  if (!cluster_.expect("data kept beyond its retention", bytes() <= kDocumentedFeedBytes,
                       "the change log holds {} bytes, and its limit is {}", bytes(),
                       kDocumentedFeedBytes))
    return false;
  const RowCommit& deleted = cluster_.ledger.at_index(log_.floor);
  if (deleted.index <= old_floor || bytes() + kFeedBytesSlack >= kDocumentedFeedBytes) return true;
  const Duration age = cluster_.now() - deleted.sent;
  return cluster_.expect("data deleted before its retention ended", age >= kDocumentedRetention,
                         "the change log lacks the commit at index {}, which is {} minutes old, "
                         "although it holds only {} bytes",
                         deleted.index, age / std::chrono::minutes(1), bytes());
}

bool FeedRetentionOracle::has_expired_changes() const {
  return log_.oldest + kFeedDeletionBegins < cluster_.now() ||
         bytes() + kFeedBytesSlack >= kDocumentedFeedBytes;
}

void FeedRetentionOracle::before_burst() {
  check_webhook();
  burst_began_ = cluster_.now();
  if (cluster_.ok() && read_extent()) read_feed();
}

void FeedRetentionOracle::after_burst(const std::vector<RowCommit>& commits) {
  const LogExtent before = log_;
  check_webhook();
  if (!cluster_.ok() || !read_extent()) return;
  if (!is_webhook_down || !excluded("retention during an outage")) check_deletion(before, commits);
  read_feed();
}

void FeedRetentionOracle::check_deletion(const LogExtent& before,
                                         const std::vector<RowCommit>& commits) {
  std::set<std::uint64_t> entries;
  for (const RowCommit& commit : commits) entries.insert(commit.index);
  // Idle time passes in strides, so a timer may be three strides late. Expired keys and changes may
  // remain while each later write deletes two keys or 512 KiB, and changes for another 30 minutes.
  static_assert(excluded("late timers and deletions"));
  const Duration age = burst_began_ - log_.oldest;
  const std::uint64_t deleted = log_.begin - before.begin;
  cluster_.expect("data kept beyond its retention",
                  age <= kDocumentedRetention + kFeedDeletionDelay ||
                      deleted >= entries.size() * kDeletedBytesPerCommit,
                  "the oldest change is {} hours old, and the last {} commits deleted {} bytes of "
                  "the change log",
                  age / std::chrono::hours(1), entries.size(), deleted);
}

void FeedRetentionOracle::skip_to_end() {
  reader_index_ = cluster_.ledger.newest().index;
  reader_id_ = cluster_.ledger.newest().id;
}

void FeedRetentionOracle::read_feed() {
  const std::int64_t newest = cluster_.ledger.newest().id;
  if (is_reader_away || reader_id_ == newest || !cluster_.ok()) return;
  const std::size_t machine = cluster_.draw_machine(rng_);
  const std::string& name = cluster_.world.machine(machine).name();
  const auto response =
      cluster_.world.ask(machine,
                         {.method = "GET",
                          .target = fmt::format("/db/changes?follow=false&since={}", reader_index_),
                          .headers = {},
                          .body = ""},
                         kFeedBound);
  const unsigned status = response ? response->status : 0;
  // Automatic maintenance may commit at any time, and so move the floor.
  if (status == 410 && !read_extent()) return;
  const unsigned expected = reader_index_ < log_.floor ? 410 : 200;
  if (!cluster_.expect("change feed out of order or incomplete", status == expected,
                       "{} gave HTTP {} for the changes after index {}, and expected is {}, as "
                       "those up to index {} were deleted",
                       name, status, reader_index_, expected, log_.floor))
    return;
  if (status == 410) return skip_to_end();
  for (const InsertEvent& event : inserts_in(response->body)) {
    ++reader_id_;
    if (!cluster_.expect("change feed differs from the database",
                         event.id == reader_id_ && is_in_ledger(event),
                         "the feed of {} has row {} with token {} at index {} in place of row {}",
                         name, event.id, event.token, event.index, reader_id_))
      return;
  }
  cluster_.expect("change feed out of order or incomplete", reader_id_ == newest,
                  "the feed of {} ends with row {} of {}", name, reader_id_, newest);
  skip_to_end();
}

}  // namespace lockstep::sim
