#include "api/changes/change_json.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <span>
#include <utility>
#include <variant>

#include "api/json/json_response.h"
#include "api/json/json_value.h"
#include "api/request/aside.h"
#include "api/text/go_format.h"
#include "base/bugs.h"
#include "base/instruments.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::api {
namespace {

constexpr Tunable<Duration> kReadPause{"feed_read_pause", milliseconds(10)};
constexpr Tunable<std::size_t> kRenderedInline{"feed_inline_render_bytes", std::size_t{16} << 10U};
constexpr std::array<std::string_view, 6> kOpNames = {"INSERT", "UPDATE", "DELETE",
                                                      "SCHEMA", "LOAD",   "GAP"};

void append_real(std::string& out, double value, bool is_typed) {
  if (std::isinf(value)) {
    const bool is_negative = value < 0;
    if (is_typed)
      out += is_negative ? "-9e999" : "9e999";
    else
      out += is_negative ? "\"-Inf\"" : "\"+Inf\"";
    return;
  }
  const std::size_t start = out.size();
  append_json_number(out, value);
  if (is_typed && out.find_first_of(".e", start) == std::string::npos) out += ".0";
}

void append_event_value(std::string& out, const wire::Value& value, const EventStyle& style) {
  const auto* const real = std::get_if<double>(&value);
  if (const auto* integer = std::get_if<std::int64_t>(&value)) {
    out += std::to_string(*integer);
  } else if (real != nullptr && !std::isnan(*real)) {
    append_real(out, *real, style.typed_reals);
  } else if (const auto* text = std::get_if<std::string_view>(&value)) {
    append_json_string(out, *text);
  } else if (const auto* blob = std::get_if<wire::BlobBytes>(&value)) {
    out += style.blob_array ? '[' : '"';
    append_piece(out, blob->bytes, style.blob_array ? ValueForm::byte_array : ValueForm::base64);
    out += style.blob_array ? ']' : '"';
  } else {
    out += "null";
  }
}

void append_key(std::string& out, std::string_view name) {
  out.append(",\"").append(name).append("\":");
}

void append_text_member(std::string& out, std::string_view name, std::string_view text) {
  if (text.empty()) return;
  append_key(out, name);
  append_json_string(out, text);
}

void append_number_member(std::string& out, std::string_view name, std::int64_t number) {
  if (number == 0) return;
  append_key(out, name);
  out += std::to_string(number);
}

void append_row_member(std::string& out, std::string_view name, const sql::ChangeEvent& event,
                       std::span<const wire::Value> values, const EventStyle& style) {
  if (values.empty()) return;
  append_key(out, name);
  for (std::size_t i = 0; i < values.size(); ++i) {
    out += i == 0 ? '{' : ',';
    append_json_string(out, event.columns[i]);
    out += ':';
    append_event_value(out, values[i], style);
  }
  out += '}';
}

void append_event(std::string& out, const sql::ChangeEvent& event, const EventStyle& style) {
  out.append(R"({"op":")").append(kOpNames.at(static_cast<std::size_t>(event.op) - 1)) += '"';
  append_text_member(out, "table", event.table);
  append_text_member(out, "new_table", event.new_table);
  append_number_member(out, "new_row_id", event.new_row_id);
  append_number_member(out, "old_row_id", event.old_row_id);
  append_row_member(out, "before", event, event.before, style);
  append_row_member(out, "after", event, event.after, style);
  append_text_member(out, "sql", event.sql);
  append_text_member(out, "error", event.error);
  out += '}';
}

// Renders the events that a consumer has asked for. Where that hides how rows came or went, it adds
// a GAP event.
class EventWriter {
 public:
  explicit EventWriter(EventStyle style) : style_(std::move(style)) {
    for (std::string& table : style_.tables) table = sql::to_lower(table);
  }

  void add(const sql::ChangeEvent& event) {
    const std::string announced = std::exchange(gap_table_, {});
    const bool is_rename = !event.new_table.empty();
    const bool is_visible = event.table.empty() || is_selected(event.table);
    if (!is_visible && !(is_rename && is_selected(event.new_table))) return;
    // The leader stores such a GAP if the old name fails its table_filter.
    if (event.op == sql::ChangeOp::gap && !announced.empty() && event.table == announced) return;
    const bool is_optional = event.op == sql::ChangeOp::schema || event.op == sql::ChangeOp::load;
    if (is_optional && !style_.schema_events) return add_substitute(event);
    write(event);
    if (!is_visible) add_rename_gap(event, {.table = event.new_table});
  }

  std::string take() { return std::move(out_); }

 private:
  [[nodiscard]] bool is_selected(std::string_view table) const {
    return style_.tables.empty() ||
           std::ranges::find(style_.tables, sql::to_lower(table)) != style_.tables.end();
  }

  void write(const sql::ChangeEvent& event) {
    if (!out_.empty()) out_ += ',';
    append_event(out_, event, style_);
  }

  void write_gap(sql::ChangeEvent names, std::string_view reason) {
    names.op = sql::ChangeOp::gap;
    names.error = reason;
    write(names);
  }

  void add_rename_gap(const sql::ChangeEvent& rename, const sql::ChangeEvent& names) {
    if (LOCKSTEP_BUG(renamed_rows_hidden)) return;
    write_gap(names, sql::renamed_rows_reason(rename.table, rename.new_table));
    gap_table_ = rename.new_table;
  }

  void add_substitute(const sql::ChangeEvent& event) {
    if (event.op == sql::ChangeOp::load) {
      if (!LOCKSTEP_BUG(webhook_skips_load))
        write_gap({}, "a load or restore replaced the whole database; read the tables again");
    } else if (!event.new_table.empty()) {
      add_rename_gap(event, {.table = event.table, .new_table = event.new_table});
    } else if (sql::begins_with_word(event.sql, "drop") && sql::has_word(event.sql, "table")) {
      write_gap({.table = event.table},
                "the table was dropped, and no events report the removal of its rows");
    } else if (sql::begins_with_word(event.sql, "vacuum")) {
      write_gap({},
                "VACUUM may have changed the rowids of tables without an INTEGER PRIMARY KEY; read "
                "such tables again");
    }
  }

  EventStyle style_;  // Its table names are in lower case.
  std::string out_;
  std::string gap_table_;  // The previous event was a rename to this name, and got a GAP.
};

Result<sql::ChangePage> rendered(sql::ChangePage page, const EventStyle& style) {
  for (sql::ChangePart& part : page.parts) {
    TRY_ASSIGN(part.events, events_json(part.events, style));
  }
  return page;
}

}  // namespace

Result<std::string> events_json(std::string_view part, const EventStyle& style) {
  EventWriter writer(style);
  TRY(sql::decode_changes(part, [&writer](const sql::ChangeEvent& event) { writer.add(event); }));
  return writer.take();
}

void append_group(std::string& out, const sql::ChangePart& part) {
  out.append("{\"index\":").append(std::to_string(part.index));
  append_number_member(out, "commit_timestamp", part.stamp);
  append_number_member(out, "part", static_cast<std::int64_t>(part.number));
  if (part.has_more) out += ",\"more\":true";
  out.append(",\"events\":[").append(part.events).append("]}");
}

std::string gap_json(std::string_view reason) {
  std::string out;
  append_event(out, {.op = sql::ChangeOp::gap, .error = reason}, {});
  return out;
}

std::string cluster_id_of(const Context& context) {
  const raft::Core& core = context.node.core();
  const ClusterId id = core.membership_at(core.commit()).cluster;
  return id.is_nil() ? "" : to_string(id);
}

void read_changes(Context& context, PageRequest request, PageFn done) {
  std::string command = sql::change_query(request.cursor, request.bytes);
  auto answered = [&context, request = std::move(request),
                   done = std::move(done)](Result<node::Answer> answer) mutable {
    if (!answer) return done(std::unexpected(std::move(answer).error()));
    auto page = sql::change_page(std::move(answer->result), request.cursor, request.applied);
    if (!page) return done(std::move(page));
    std::size_t bytes = 0;
    for (const sql::ChangePart& part : page->parts) bytes += part.events.size();
    work_then(
        context, bytes > kRenderedInline(),
        [stored = std::make_shared<sql::ChangePage>(std::move(*page)),
         style = std::move(request.style)] { return rendered(std::move(*stored), style); },
        std::move(done));
  };
  context.node.read(node::ReadLevel::none, std::move(command), {},
                    context.life.guard(std::move(answered)));
}

void await_changes(Context& context, LogIndex applied, Duration limit,
                   std::move_only_function<void()> next) {
  context.options.turns->at(
      context.clock.now() + kReadPause(),
      context.life.guard([&context, applied, limit, next = std::move(next)]() mutable {
        if (limit <= kReadPause()) return next();
        context.node.when_applied(
            applied.next(), limit - kReadPause(),
            context.life.guard([next = std::move(next)](bool) mutable { next(); }));
      }));
}

}  // namespace lockstep::api
