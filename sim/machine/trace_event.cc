#include "sim/machine/trace_event.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/check/history/printable.h"
#include "sim/machine/trace.h"

namespace lockstep::sim {
namespace {

struct FieldText {
  std::string operator()(bool flag) const { return flag ? "true" : "false"; }
  std::string operator()(std::uint64_t number) const { return std::to_string(number); }
  std::string operator()(std::int64_t number) const { return std::to_string(number); }
  std::string operator()(Duration span) const {
    const auto us = span / microseconds(1);
    return us < 1'000 ? fmt::format("{}us", us) : fmt::format("{}ms", us / 1'000);
  }
  std::string operator()(const std::string& text) const { return text; }
};

}  // namespace

std::string TraceEvent::text(std::string_view name) const {
  const auto field = std::ranges::find(fields, name, &TraceField::name);
  return field == fields.end() ? "" : std::visit(FieldText{}, field->value);
}

std::optional<std::uint64_t> TraceEvent::number(std::string_view name) const {
  const auto field = std::ranges::find(fields, name, &TraceField::name);
  if (field == fields.end()) return std::nullopt;
  if (const auto* value = std::get_if<std::uint64_t>(&field->value)) return *value;
  const auto* value = std::get_if<std::int64_t>(&field->value);
  if (value == nullptr || *value < 0) return std::nullopt;
  return static_cast<std::uint64_t>(*value);
}

std::string event_summary(const TraceEvent& event) {
  std::string line = event.type;
  for (const TraceField& field : event.fields) {
    std::string value = std::visit(FieldText{}, field.value);
    if (value.ends_with('\n')) value.pop_back();
    std::ranges::replace(value, '\n', ' ');
    if (value.empty()) continue;
    if (field.name == "text")
      line += ": " + value;
    else if (field.name == "name" || field.name == "file" || field.name == "severity")
      line += " " + value;
    else if (value.contains(' '))
      line += fmt::format(" {}=\"{}\"", field.name, value);
    else
      line += fmt::format(" {}={}", field.name, value);
  }
  return check::printable(line);
}

std::string event_line(const TraceEvent& event) {
  return fmt::format("{} {:2} {:7} {}", seconds_text(event.time),
                     event.node.empty() ? "-" : event.node, event_kind_name(event.kind),
                     event_summary(event));
}

std::string abbreviate(std::string_view text, std::size_t limit) {
  if (text.size() <= limit) return std::string(text);
  // Do not cut a UTF-8 sequence.
  while (limit > 0 && (static_cast<unsigned char>(text[limit]) & 0xc0) == 0x80) --limit;
  return std::string(text.substr(0, limit)) + "...";
}

}  // namespace lockstep::sim
