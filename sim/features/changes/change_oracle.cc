#include "sim/features/changes/change_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdlib>
#include <optional>
#include <ranges>
#include <utility>

#include "sim/features/changes/change_copy.h"
#include "sim/features/changes/event_members.h"
#include "sim/machine/util/excluded.h"
#include "wire/page_entry.h"

namespace lockstep::sim {
namespace {

namespace json = boost::json;

constexpr Rule kFeedDiffers{"change feed differs from the database"};
constexpr Rule kFeedBroken{"change feed out of order or incomplete"};
constexpr Rule kWebhookMissed{"webhook missed a change"};
constexpr std::uint64_t kComparisonInterval = 32;

std::string outline_of(const json::object& event) {
  return fmt::format("{} {} {} {}; ", text_member(event, "op"), text_member(event, "table"),
                     number_member(event, "old_row_id"), number_member(event, "new_row_id"));
}

// Without schema_events, the webhook gets a GAP wherever rows came or went without row events.
std::string webhook_outline_of(const json::object& event, bool schema_events) {
  const std::string op = text_member(event, "op");
  if (schema_events || (op != "SCHEMA" && op != "LOAD")) return outline_of(event);
  const bool hides_rows = op == "LOAD" || event.contains("new_table") ||
                          text_member(event, "sql").starts_with("DROP TABLE") ||
                          text_member(event, "sql").starts_with("VACUUM");
  return hides_rows ? fmt::format("GAP {} 0 0; ", text_member(event, "table")) : "";
}

std::vector<json::object> lines_of(std::string_view body) {
  std::vector<json::object> lines;
  for (std::size_t end = body.find('\n'); end != std::string_view::npos; end = body.find('\n')) {
    lines.push_back(parse_exactly(body.substr(0, end)).as_object());
    body.remove_prefix(end + 1);
  }
  return lines;
}

// Returns the number after `prefix`, or 0 if `text` does not start with that.
std::uint64_t number_after(const std::string& text, std::string_view prefix) {
  return text.starts_with(prefix) ? std::strtoull(&text[prefix.size()], nullptr, 10) : 0;
}

// The first index that a GAP event with this error reports as no longer retained.
std::optional<std::uint64_t> first_expired(const std::string& error) {
  if (!error.ends_with("no longer retained")) return std::nullopt;
  return number_after(error, "the changes after index ") + 1;
}

bool commits_transaction(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::pages) return false;
  const auto pages = wire::decode_page_entry(entry.payload.view());
  return pages && pages->header.commits;
}

}  // namespace

std::uint64_t oldest_position_in(std::string_view refusal) {
  const std::size_t at = refusal.find("since=");
  return at == std::string_view::npos ? 0 : number_after(std::string(refusal.substr(at)), "since=");
}

ChangeOracle::ChangeOracle(Violations& violations, std::uint64_t retention_bytes,
                           const WebhookSetup& webhook)
    : violations_(violations), gaps_(retention_bytes), webhook_(webhook) {}

ChangeOracle::~ChangeOracle() = default;

void ChangeOracle::judge_gap(TimePoint now, bool has_cause, std::string_view text) {
  // The feed may lose changes to its retention or to a full disk, provided that it reports the gap.
  if (!has_cause || !excluded("gaps in the change feed"))
    violations_.report(now, kFeedBroken,
                       fmt::format("changes were lost although there was room: {}", text));
}

void ChangeOracle::refused(TimePoint now, std::uint64_t since, std::string_view body) {
  if (!body.contains("since="))
    return violations_.report(now, kFeedBroken,
                              fmt::format("a valid position was refused: {}", body));
  const std::uint64_t floor = oldest_position_in(body);
  if (floor <= since)
    violations_.report(
        now, kFeedBroken,
        fmt::format("since={} was refused although it is retained: {}", since, body));
  if (since != position_) return;
  // Age removes commits that a consumer still needs, but none that the webhook needs.
  if (webhook_.retention_ms == 0 || !excluded("changes that expire before a consumer reads them"))
    judge_gap(now, gaps_.note_removal(floor - 1), body);
  skip_to(floor, 0);
}

// Status 409 says that capture is off, but every node of the run captures. A node reads only after
// it has applied `since`, so it has the change log if a captured commit precedes that position.
void ChangeOracle::judge_status(TimePoint now, std::uint64_t since, unsigned status) {
  if (commits_.empty() || since < commits_.begin()->first) return;
  violations_.judged(kFeedBroken);
  if (status == 409)
    violations_.report(now, kFeedBroken,
                       fmt::format("a read after index {} got status 409, although capture has "
                                   "been on since index {}",
                                   since, commits_.begin()->first));
}

void ChangeOracle::skip_to(std::uint64_t index, std::int64_t timestamp) {
  if (index <= position_) return;
  while (position_ < index) missed_.insert(++position_);
  timestamps_[index] = timestamp;
}

bool ChangeOracle::has_reported_load() const {
  const auto replaces = [](const auto& each) { return each.second.has_load; };
  return missed_.upper_bound(judged_through_) != missed_.end() ||
         std::any_of(commits_.upper_bound(judged_through_), commits_.end(), replaces);
}

// A commit that was read before must be the same again, and none may turn up behind the position.
void ChangeOracle::add_commit(TimePoint now, std::uint64_t index, Commit commit) {
  violations_.judged(kFeedBroken);
  const auto known = commits_.find(index);
  if (index > position_) {
    commits_.emplace(index, std::move(commit));
  } else if (known != commits_.end() ? known->second.events != commit.events
                                     : !missed_.contains(index)) {
    violations_.report(now, kFeedBroken,
                       fmt::format("index {} has the events {:.300}, unlike in an earlier read",
                                   index, commit.outline));
  }
}

void ChangeOracle::check_none_between(TimePoint now, std::uint64_t after, std::uint64_t before) {
  const auto next = commits_.upper_bound(after);
  if (next != commits_.end() && next->first < before)
    violations_.report(now, kFeedBroken,
                       fmt::format("a read after index {} left out index {} without an error",
                                   after, next->first));
}

void ChangeOracle::read(TimePoint now, std::uint64_t since, std::string_view body) {
  const std::vector<json::object> lines = lines_of(body);
  if (lines.empty() ||
      !(lines.back().contains("error") || lines.back().at("events").as_array().empty()))
    return violations_.report(now, kFeedBroken, "a response ended without a position or an error");
  Commit commit;
  for (const json::object& line : lines) {
    if (line.contains("error")) return;
    const auto index = static_cast<std::uint64_t>(number_member(line, "index"));
    for (const json::value& event : line.at("events").as_array()) {
      const std::string op = text_member(event.as_object(), "op");
      if (op == "GAP") {
        const std::string error = text_member(event.as_object(), "error");
        judge_gap(now, gaps_.explains_incomplete(index, error), error);
      }
      commit.has_load = commit.has_load || op == "LOAD";
      commit.needs_new_copy = commit.needs_new_copy || op == "LOAD" || op == "GAP";
      commit.events.push_back(json::serialize(event));
      commit.outline += outline_of(event.as_object());
      commit.webhook_outline += webhook_outline_of(event.as_object(), webhook_.schema_events);
    }
    if (line.contains("more")) continue;
    if (index < since + (commit.events.empty() ? 0 : 1))
      return violations_.report(now, kFeedBroken,
                                fmt::format("index {} came after index {}", index, since));
    check_none_between(now, since, commit.events.empty() ? index + 1 : index);
    if (!commit.events.empty()) add_commit(now, index, std::exchange(commit, {}));
    timestamps_[index] = number_member(line, "commit_timestamp");
    since = index;
    position_ = std::max(position_, index);
  }
}

std::int64_t ChangeOracle::timestamp_at(std::uint64_t index) const {
  const auto found = timestamps_.find(index);
  return found == timestamps_.end() ? 0 : found->second;
}

void ChangeOracle::read_other_history(TimePoint now, std::uint64_t since, unsigned status) {
  judge_status(now, since, status);
  violations_.judged(kFeedBroken);
  if (status == 200)
    violations_.report(
        now, kFeedBroken,
        fmt::format("the feed resumed at index {} from the position of another history", since));
}

// A consumer of one table gets all events of that table and no row of another. It has not seen the
// rows that a rename brings, and must be told so.
void ChangeOracle::read_table(TimePoint now, const std::string& table, std::uint64_t since,
                              std::string_view body) {
  const auto is_row = [](const json::object& event) {
    return event.contains("before") || event.contains("after");
  };
  std::set<std::uint64_t> told;
  std::map<std::uint64_t, std::vector<std::string>> rows;
  std::uint64_t end = since;
  for (const json::object& line : lines_of(body)) {
    if (line.contains("error")) break;
    const auto index = static_cast<std::uint64_t>(number_member(line, "index"));
    if (!line.contains("more")) end = index;
    for (const json::value& event : line.at("events").as_array()) {
      if (text_member(event.as_object(), "op") == "GAP") told.insert(index);
      if (is_row(event.as_object())) rows[index].push_back(json::serialize(event));
    }
  }
  for (auto each = commits_.upper_bound(since); each != commits_.end() && each->first <= end;
       ++each) {
    const auto& [index, commit] = *each;
    violations_.judged(kFeedBroken);
    std::vector<std::string> expected;
    for (const std::string& text : commit.events) {
      if (!text.contains('"' + table + '"')) continue;
      const json::object event = json::parse(text).as_object();
      if (is_row(event) && text_member(event, "table") == table) expected.push_back(text);
      if (text_member(event, "new_table") == table && !told.contains(index))
        return violations_.report(
            now, kFeedBroken,
            fmt::format(
                "index {} renames a table to {}, but a consumer of only that table got no GAP",
                index, table));
    }
    if (rows[index] != expected)
      return violations_.report(
          now, kFeedBroken,
          fmt::format("index {} has {} row events of table {}, but a consumer of only that table "
                      "got {}, or other ones",
                      index, expected.size(), table, rows[index].size()));
  }
}

// A commit may be given up if it is too large by itself, or if the attempts are limited.
void ChangeOracle::failed(std::string_view body) {
  const json::value batch = json::parse({body.data(), body.size()});
  const json::array& groups = batch.at("payload").as_array();
  if (webhook_.max_attempts == 0 && (groups.size() > 1 || body.size() <= webhook_.body_bytes_max))
    return;
  for (const json::value& group : groups) {
    const auto index = static_cast<std::uint64_t>(number_member(group.as_object(), "index"));
    std::uint64_t& from = may_give_up_.try_emplace(index, index).first->second;
    for (const json::value& event : group.at("events").as_array())
      if (const auto lost = first_expired(text_member(event.as_object(), "error")))
        from = std::min(from, *lost);
  }
}

// The batch that was given up may have held the GAP event for changes that the log has lost.
void ChangeOracle::note_undelivered(TimePoint now, std::uint64_t first, std::uint64_t last) {
  if (!may_give_up_.contains(first) || !may_give_up_.contains(last))
    return violations_.report(
        now, kWebhookMissed,
        fmt::format("indexes {} to {} were given up without a cause", first, last));
  const std::uint64_t from = may_give_up_.at(first);
  excuse(from < first && gaps_.note_removal(from - 1) ? from : first, last);
}

void ChangeOracle::excuse(std::uint64_t first, std::uint64_t last) {
  for (std::uint64_t index = first; index <= last; ++index) excused_.insert(index);
}

void ChangeOracle::received(TimePoint now, std::string_view body) {
  const json::value batch = json::parse({body.data(), body.size()});
  for (const json::value& value : batch.at("payload").as_array()) {
    const json::object& group = value.as_object();
    const auto index = static_cast<std::uint64_t>(number_member(group, "index"));
    std::string outline;
    std::string error;
    for (const json::value& event : group.at("events").as_array()) {
      outline += outline_of(event.as_object());
      error = text_member(event.as_object(), "error");
    }
    violations_.judged(kWebhookMissed);
    if (const std::uint64_t first = number_after(error, "the changes from index ")) {
      note_undelivered(now, first, index);
      continue;
    }
    if (const auto first = first_expired(error); first && gaps_.note_removal(*first - 1)) {
      excuse(*first, index);
      continue;
    }
    const std::uint64_t newest = received_.empty() ? 0 : received_.rbegin()->first;
    if (index < newest && !received_.contains(index) && !is_excused(index))
      violations_.report(now, kWebhookMissed,
                         fmt::format("index {} first arrived after index {}", index, newest));
    received_[index][static_cast<std::uint64_t>(number_member(group, "part"))] = outline;
    if (!group.contains("more")) completed_.insert(index);
  }
}

bool ChangeOracle::is_delivered() const {
  for (const auto& [index, commit] : commits_ | std::views::reverse)
    if (!commit.webhook_outline.empty()) return is_excused(index) || completed_.contains(index);
  return true;
}

void ChangeOracle::judge_delivery(TimePoint now) {
  for (const auto& [index, commit] : commits_) {
    violations_.judged(kWebhookMissed);
    if (is_excused(index)) continue;
    std::string outline;
    for (const auto& [part, text] : received_[index]) outline += text;
    if (outline != commit.webhook_outline)
      return violations_.report(
          now, kWebhookMissed,
          fmt::format("index {}: the webhook must get {:.200} but accepted {:.200}", index,
                      commit.webhook_outline, outline.empty() ? "nothing" : outline));
  }
  for (const std::uint64_t index : completed_)
    if (!missed_.contains(index) && index <= position_ && !commits_.contains(index))
      violations_.report(now, kFeedBroken,
                         fmt::format("the webhook got index {}, which the feed lacks", index));
}

// After a gap or a load, a consumer reads the tables again and goes on from there.
void ChangeOracle::judge_entry(TimePoint now, const raft::Entry& entry,
                               const std::function<std::string()>& database_file) {
  const std::uint64_t index = judged_through_ = entry.index.value;
  if (const std::string early = gaps_.objection_at(index, database_file); !early.empty())
    violations_.report(now, kFeedBroken, early);
  const auto commit = commits_.find(index);
  if (commit != commits_.end() && !commits_transaction(entry))
    violations_.report(
        now, kFeedDiffers,
        fmt::format("the feed has events at index {}, which commits nothing", index));
  if (index > position_ || violations_.any()) return;
  if (missed_.contains(index)) {
    if (!missed_.contains(index + 1)) copy_ = std::make_unique<ChangeCopy>(database_file());
    return;
  }
  if (commit != commits_.end() && commit->second.needs_new_copy) {
    copy_ = std::make_unique<ChangeCopy>(database_file());
    return;
  }
  if (!copy_) copy_ = std::make_unique<ChangeCopy>("");
  if (commit != commits_.end()) {
    for (const std::string& event : commit->second.events) {
      if (const std::string error = copy_->apply(event); !error.empty())
        return violations_.report(
            now, kFeedDiffers,
            fmt::format("index {}: cannot apply {:.400} to the copy: {}", index, event, error));
    }
  }
  const auto next = commits_.find(index + 1);
  const bool is_last_of_copy = index == position_ || missed_.contains(index + 1) ||
                               (next != commits_.end() && next->second.needs_new_copy);
  if (!is_last_of_copy && index % kComparisonInterval != 0) return;
  violations_.judged(kFeedDiffers);
  if (const std::string text = copy_->difference_from(database_file()); !text.empty())
    violations_.report(now, kFeedDiffers, fmt::format("at index {}, {}", index, text));
}

}  // namespace lockstep::sim
