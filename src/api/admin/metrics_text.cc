#include "api/admin/metrics_text.h"

#include <fmt/format.h>

#include <iterator>

namespace lockstep::api {
namespace {

void append_label(std::string& out, std::string_view name, std::string_view value) {
  out += out.back() == '{' ? "" : ",";
  out += name;
  out += "=\"";
  for (const char c : value) {
    if (c == '\n') {
      out += "\\n";
      continue;
    }
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
}

}  // namespace

std::string seconds_text(Duration duration) {
  const auto count = static_cast<std::uint64_t>(std::max<Duration>(duration, {}).count());
  constexpr std::uint64_t kSecond = 1'000'000'000;
  std::string text = fmt::format("{}.{:09}", count / kSecond, count % kSecond);
  text.resize(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text;
}

void MetricsText::family(std::string_view name, std::string_view type, std::string_view help) {
  name_ = name;
  fmt::format_to(std::back_inserter(text_), "# HELP {} {}\n# TYPE {} {}\n", name, help, name, type);
}

void MetricsText::line(std::string_view suffix, std::string_view value, Labels labels,
                       std::string_view bound) {
  text_ += name_;
  text_ += suffix;
  if (labels.size() > 0 || !bound.empty()) {
    text_ += '{';
    for (const auto& [name, content] : labels) append_label(text_, name, content);
    if (!bound.empty()) append_label(text_, "le", bound);
    text_ += '}';
  }
  text_ += ' ';
  text_ += value;
  text_ += '\n';
}

void MetricsText::sample(std::uint64_t value, Labels labels) {
  line("", std::to_string(value), labels);
}

void MetricsText::sample(Duration value, Labels labels) {
  line("", seconds_text(value), labels);
}

void MetricsText::sample(const Histogram& values, Labels labels) {
  std::uint64_t so_far = 0;
  for (std::size_t i = 0; i < Histogram::kBounds.size(); ++i) {
    so_far += values.within(i);
    line("_bucket", std::to_string(so_far), labels, seconds_text(Histogram::kBounds[i]));
  }
  line("_bucket", std::to_string(values.count()), labels, "+Inf");
  line("_sum", seconds_text(values.sum()), labels);
  line("_count", std::to_string(values.count()), labels);
}

}  // namespace lockstep::api
