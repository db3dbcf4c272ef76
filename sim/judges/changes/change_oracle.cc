#include "sim/judges/changes/change_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdlib>
#include <deque>
#include <utility>
#include <variant>

#include "api/json/json_response.h"
#include "sim/judges/differential.h"
#include "sim/judges/plain_sqlite.h"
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

ChangeOracle::ChangeOracle(Violations& violations, bool may_lose)
    : violations_(violations), may_lose_(may_lose) {}

ChangeOracle::~ChangeOracle() = default;

void ChangeOracle::note_gap(TimePoint now, std::string_view text) {
  has_gap_ = true;
  if (!may_lose_)
    violations_.report(now, kFeedBroken,
                       fmt::format("changes were lost although there was room: {}", text));
}

void ChangeOracle::refused(TimePoint now, std::uint64_t since, std::string_view body) {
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
  Commit commit;
  for (std::size_t end = body.find('\n'); end != std::string_view::npos; end = body.find('\n')) {
    const json::object line = json::parse({body.data(), end}).as_object();
    body.remove_prefix(end + 1);
    if (line.contains("error")) return;
    const auto index = static_cast<std::uint64_t>(number_member(line, "index"));
    for (const json::value& event : line.at("events").as_array()) {
      const std::string op = text_member(event.as_object(), "op");
      if (op == "GAP") note_gap(now, text_member(event.as_object(), "error"));
      has_read_load_ = has_read_load_ || op == "LOAD";
      commit.events.push_back(json::serialize(event));
      commit.outline += outline_of(event.as_object());
    }
    if (line.contains("more")) continue;
    if (index < since + (commit.events.empty() ? 0 : 1))
      return violations_.report(now, kFeedBroken,
                                fmt::format("index {} came after index {}", index, since));
    if (!commit.events.empty()) add_commit(now, index, std::exchange(commit, {}));
    since = index;
    position_ = std::max(position_, index);
  }
}

void ChangeOracle::received(TimePoint now, std::string_view body) {
  const json::value batch = json::parse({body.data(), body.size()});
  for (const json::value& value : batch.at("payload").as_array()) {
    const json::object& group = value.as_object();
    const auto index = static_cast<std::uint64_t>(number_member(group, "index"));
    std::string outline;
    for (const json::value& event : group.at("events").as_array())
      outline += outline_of(event.as_object());
    violations_.judged(kWebhookMissed);
    if (may_lose_ && outline.starts_with("GAP")) {
      reported_gap_ = std::max(reported_gap_, index);
      continue;
    }
    const std::uint64_t newest = received_.empty() ? 0 : received_.rbegin()->first;
    if (index < newest && !received_.contains(index) && index > reported_gap_)
      violations_.report(now, kWebhookMissed,
                         fmt::format("index {} first arrived after index {}", index, newest));
    received_[index][static_cast<std::uint64_t>(number_member(group, "part"))] = outline;
    if (!group.contains("more")) completed_.insert(index);
  }
}

bool ChangeOracle::is_delivered() const {
  if (commits_.empty()) return true;
  const std::uint64_t last = commits_.rbegin()->first;
  return last <= reported_gap_ || completed_.contains(last);
}

void ChangeOracle::judge_delivery(TimePoint now) {
  for (const auto& [index, commit] : commits_) {
    violations_.judged(kWebhookMissed);
    if (index <= reported_gap_) continue;
    std::string outline;
    for (const auto& [part, text] : received_[index]) outline += text;
    if (outline != commit.outline)
      return violations_.report(
          now, kWebhookMissed,
          fmt::format("index {}: the feed has {:.200} but the webhook accepted {:.200}", index,
                      commit.outline, outline.empty() ? "nothing" : outline));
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
