#include "sim/judges/changes/change_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdlib>
#include <deque>
#include <ranges>
#include <utility>
#include <variant>

#include "api/json/json_response.h"
#include "sim/judges/differential.h"
#include "sim/judges/plain_sqlite.h"
#include "sim/machine/util/excluded.h"
#include "wire/page_entry.h"

namespace lockstep::sim {
namespace {

namespace json = boost::json;

constexpr Rule kFeedDiffers{"change feed differs from the database"};
constexpr Rule kFeedBroken{"change feed out of order or incomplete"};
constexpr Rule kWebhookMissed{"webhook missed a change"};
constexpr std::uint64_t kComparisonInterval = 32;

std::string text_member(const json::object& object, const char* key) {
  const auto* const value = object.if_contains(key);
  return value == nullptr ? "" : std::string(value->as_string().c_str());
}

std::int64_t number_member(const json::object& object, const char* key) {
  const auto* const value = object.if_contains(key);
  return value == nullptr ? 0 : value->as_int64();
}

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
    lines.push_back(json::parse({body.data(), end}).as_object());
    body.remove_prefix(end + 1);
  }
  return lines;
}

// Returns the number after `prefix`, or 0 if `text` does not start with that.
std::uint64_t number_after(const std::string& text, std::string_view prefix) {
  return text.starts_with(prefix) ? std::strtoull(&text[prefix.size()], nullptr, 10) : 0;
}

// Builds one statement with parameters.
class RowStatement {
 public:
  std::string parameter(const json::value& value) {
    wire::Value& bound = statement_.parameters.emplace_back().value;
    if (value.is_int64()) bound = value.get_int64();
    if (value.is_double()) bound = value.get_double();
    if (value.is_string())
      bound = std::string_view(value.get_string().data(), value.get_string().size());
    if (value.is_array()) {
      std::string& bytes = blobs_.emplace_back();
      for (const json::value& byte : value.get_array()) bytes += static_cast<char>(byte.as_int64());
      bound = wire::BlobBytes{bytes};
    }
    return "?";
  }

  sql::StatementResult run(PlainSqlite& database, const std::string& text) {
    statement_.sql = text;
    return database
        .run({.kind = wire::CommandKind::request, .stamp = {}, .statements = {statement_}})
        .statements.at(0);
  }

 private:
  wire::Statement statement_;
  std::deque<std::string> blobs_;
};

std::string error_in(const sql::StatementResult& result) {
  const auto* const error = std::get_if<sql::SqlError>(&result.outcome);
  return error == nullptr ? "" : error->text;
}

// A row is removed only if it has all the values of `before`.
std::string remove_row(PlainSqlite& copy, const json::object& event) {
  RowStatement statement;
  std::string text = fmt::format("DELETE FROM \"{}\" WHERE 1", text_member(event, "table"));
  if (event.contains("old_row_id"))
    text += " AND rowid=" + statement.parameter(event.at("old_row_id"));
  for (const auto& column : event.at("before").as_object())
    text +=
        fmt::format(" AND \"{}\" IS {}", column.key_c_str(), statement.parameter(column.value()));
  const sql::StatementResult result = statement.run(copy, text);
  const auto* const counters = std::get_if<sql::Counters>(&result.outcome);
  if (counters == nullptr) return error_in(result);
  return counters->rows_affected == 1 ? "" : "the copy has no row with the values of \"before\"";
}

std::string insert_row(PlainSqlite& copy, const json::object& event) {
  const std::string table = text_member(event, "table");
  const sql::StatementResult columns = RowStatement().run(
      copy, fmt::format("SELECT name FROM pragma_table_xinfo('{}') WHERE hidden=0", table));
  RowStatement statement;
  std::string names;
  std::string values;
  if (event.contains("new_row_id")) {
    names = ",rowid";
    values = "," + statement.parameter(event.at("new_row_id"));
  }
  for (const sql::Cell& cell : std::get<sql::Rows>(columns.outcome).cells) {
    const auto& name = std::get<std::string>(cell);
    const auto* const value = event.at("after").as_object().if_contains(name);
    if (value == nullptr) return "\"after\" lacks the column " + name;
    names += ",\"" + name + '"';
    values += "," + statement.parameter(*value);
  }
  if (names.empty()) return "the copy has no such table";
  return error_in(statement.run(copy, fmt::format("INSERT INTO \"{}\"({}) VALUES({})", table,
                                                  names.substr(1), values.substr(1))));
}

std::string rows_text(const sql::CommandResult& rows) {
  return api::render({.result = &rows, .error = {}, .time = {}, .raft_index = {}}, {})
      .value_or("rows that JSON cannot represent");
}

bool commits_transaction(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::pages) return false;
  const auto pages = wire::decode_page_entry(entry.payload.view());
  return pages && pages->header.commits;
}

}  // namespace

ChangeOracle::ChangeOracle(Violations& violations, bool may_lose, const WebhookSetup& webhook)
    : violations_(violations), may_lose_(may_lose), webhook_(webhook) {}

ChangeOracle::~ChangeOracle() = default;

void ChangeOracle::note_gap(TimePoint now, std::string_view text) {
  has_gap_ = true;
  if (!may_lose_)
    violations_.report(now, kFeedBroken,
                       fmt::format("changes were lost although there was room: {}", text));
}

void ChangeOracle::refused(TimePoint now, std::uint64_t since, std::string_view body) {
  if (!body.contains("since="))
    return violations_.report(now, kFeedBroken,
                              fmt::format("a valid position was refused: {}", body));
  if (since != position_) return;
  note_gap(now, body);
  const std::string oldest(body.substr(body.find("since=") + 6));
  position_ = std::strtoull(oldest.c_str(), nullptr, 10);
}

// A commit that was read before must be the same again, and none may turn up behind the position.
void ChangeOracle::add_commit(TimePoint now, std::uint64_t index, Commit commit) {
  violations_.judged(kFeedBroken);
  const auto known = commits_.find(index);
  if (index > position_) {
    commits_.emplace(index, std::move(commit));
  } else if (known != commits_.end() ? known->second.events != commit.events : !has_gap_) {
    violations_.report(now, kFeedBroken,
                       fmt::format("index {} has the events {:.300}, unlike in an earlier read",
                                   index, commit.outline));
  }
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
      if (op == "GAP") note_gap(now, text_member(event.as_object(), "error"));
      has_read_load_ = has_read_load_ || op == "LOAD";
      commit.events.push_back(json::serialize(event));
      commit.outline += outline_of(event.as_object());
      commit.webhook_outline += webhook_outline_of(event.as_object(), webhook_.schema_events);
    }
    if (line.contains("more")) continue;
    if (index < since + (commit.events.empty() ? 0 : 1))
      return violations_.report(now, kFeedBroken,
                                fmt::format("index {} came after index {}", index, since));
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
  violations_.judged(kFeedBroken);
  if (status == 200)
    violations_.report(
        now, kFeedBroken,
        fmt::format("the feed resumed at index {} from the position of another history", since));
}

// A consumer of one table has not seen the rows that a rename brings, and must be told so.
void ChangeOracle::read_table(TimePoint now, const std::string& table, std::string_view body) {
  std::set<std::uint64_t> told;
  for (const json::object& line : lines_of(body)) {
    if (line.contains("error")) return;
    for (const json::value& event : line.at("events").as_array())
      if (text_member(event.as_object(), "op") == "GAP")
        told.insert(static_cast<std::uint64_t>(number_member(line, "index")));
  }
  const std::string rename = fmt::format(R"("new_table":"{}")", table);
  for (const auto& [index, commit] : commits_) {
    violations_.judged(kFeedBroken);
    if (!told.contains(index) &&
        std::ranges::any_of(commit.events,
                            [&rename](const std::string& event) { return event.contains(rename); }))
      return violations_.report(
          now, kFeedBroken,
          fmt::format(
              "index {} renames a table to {}, but a consumer of only that table got no GAP", index,
              table));
  }
}

// A commit may be given up if it is too large by itself, or if the attempts are limited.
void ChangeOracle::failed(std::string_view body) {
  const json::value batch = json::parse({body.data(), body.size()});
  const json::array& groups = batch.at("payload").as_array();
  if (webhook_.max_attempts == 0 && (groups.size() > 1 || body.size() <= webhook_.body_bytes_max))
    return;
  for (const json::value& group : groups)
    may_give_up_.insert(static_cast<std::uint64_t>(number_member(group.as_object(), "index")));
}

// The batch that was given up may have held the GAP event for changes that the log has lost.
void ChangeOracle::note_undelivered(TimePoint now, std::uint64_t first, std::uint64_t last) {
  if (!may_give_up_.contains(first) || !may_give_up_.contains(last))
    violations_.report(now, kWebhookMissed,
                       fmt::format("indexes {} to {} were given up without a cause", first, last));
  if (may_lose_) reported_gap_ = std::max(reported_gap_, first);
  for (std::uint64_t index = first; index <= last; ++index) given_up_.insert(index);
}

bool ChangeOracle::is_excused(std::uint64_t index) const {
  return index <= reported_gap_ || given_up_.contains(index);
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
    if (may_lose_ && error.ends_with("no longer retained")) {
      reported_gap_ = std::max(reported_gap_, index);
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
    if (!has_gap_ && index <= position_ && !commits_.contains(index))
      violations_.report(now, kFeedBroken,
                         fmt::format("the webhook got index {}, which the feed lacks", index));
}

// The events include what triggers did, so the copy has none. It has no virtual tables either.
std::string ChangeOracle::apply(const std::string& event_text) {
  const json::object event = json::parse(event_text).as_object();
  const std::string op = text_member(event, "op");
  const std::string table = text_member(event, "table");
  const std::string sql = text_member(event, "sql");
  if (sql.starts_with("CREATE VIRTUAL")) virtual_tables_.insert({table, table + "_content"});
  if (virtual_tables_.contains(table) || sql.starts_with("CREATE TRIGGER") ||
      sql.starts_with("DROP TRIGGER"))
    return "";
  if (op == "SCHEMA") return error_in(RowStatement().run(*copy_, sql));
  if (op == "LOAD" || event.contains("error")) return "no such event was expected";
  std::string error = op == "INSERT" ? "" : remove_row(*copy_, event);
  return error.empty() && op != "DELETE" ? insert_row(*copy_, event) : error;
}

void ChangeOracle::compare(TimePoint now, std::uint64_t index, PlainSqlite& reference) {
  std::map<std::string, sql::CommandResult> copied = copy_->tables();
  std::map<std::string, sql::CommandResult> right = reference.tables();
  for (const auto& [name, rows] : copied) right.try_emplace(name);
  for (const auto& [name, rows] : right) {
    if (name == "sqlite_schema" || virtual_tables_.contains(name)) continue;
    // The reference may have filled this table by another plan than the leader did.
    if (name == "er" && excluded("query plans of writes")) continue;
    violations_.judged(kFeedDiffers);
    const std::string got = rows_text(copied[name]);
    const std::string expected = rows_text(rows);
    if (got != expected)
      return violations_.report(now, kFeedDiffers,
                                fmt::format("at index {}, the copy of table {}: {}", index, name,
                                            difference(got, expected)));
  }
}

void ChangeOracle::judge_entry(TimePoint now, const raft::Entry& entry, PlainSqlite& reference) {
  const std::uint64_t index = entry.index.value;
  const auto commit = commits_.find(index);
  if (commit != commits_.end() && !commits_transaction(entry))
    violations_.report(
        now, kFeedDiffers,
        fmt::format("the feed has events at index {}, which commits nothing", index));
  if (has_gap_ || index > position_ || violations_.any()) return;
  if (!copy_) copy_ = std::make_unique<PlainSqlite>();
  if (commit != commits_.end()) {
    for (const std::string& event : commit->second.events) {
      if (const std::string error = apply(event); !error.empty())
        return violations_.report(
            now, kFeedDiffers,
            fmt::format("index {}: cannot apply {:.400} to the copy: {}", index, event, error));
    }
  }
  if (index == position_ || index % kComparisonInterval == 0) compare(now, index, reference);
}

}  // namespace lockstep::sim
