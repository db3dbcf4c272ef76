#include "chaos/run/report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <sstream>
#include <utility>
#include "chaos/nemesis/nemesis.h"
#include "chaos/util/text.h"

namespace lockstep::chaos {
namespace {

constexpr double kPixelsPerSecond = 100;
constexpr int kLeft = 90;
constexpr int kNodeHeight = 26;
constexpr int kClientHeight = 16;
constexpr int kAxisHeight = 20;

// Light and dark, by the reader's own choice.
constexpr const char* kStyle = R"(
:root{--ground:#fff;--ink:#1b1f24;--faint:#d8dee4;--fault:#e8a33d;--seen:#b35900;--ok:#2f7dd1;--read:#9cc3ea;--no:#8a929b;
--unknown:#a35bd6;--bad:#d1242f}
@media(prefers-color-scheme:dark){:root{--ground:#15181c;--ink:#e6e9ec;--faint:#343a42;--fault:#8f5f14;--seen:#ffb454;
--ok:#58a6ff;--read:#2b5a8c;--no:#6d7681;--unknown:#c792ea;--bad:#ff6b6b}}
body{background:var(--ground);color:var(--ink);font:15px/1.5 system-ui,sans-serif;margin:2em}
pre,code{font:13px/1.5 ui-monospace,monospace;white-space:pre-wrap}
.bug{color:var(--bad)}
.chart{overflow-x:auto;border:1px solid var(--faint);border-radius:6px}
svg text{fill:var(--ink);font:12px system-ui,sans-serif}
svg svg{pointer-events:none}
svg line{stroke:var(--faint)}
.fault{fill:var(--fault)}.seen{fill:var(--seen)}.write{fill:var(--ok)}.read{fill:var(--read)}.fail{fill:var(--no)}
.info{fill:var(--unknown)}.bad{fill:var(--bad)}
table{border-collapse:collapse}td,th{border-bottom:1px solid var(--faint);padding:.2em .7em;text-align:left;vertical-align:top}
.key span{display:inline-block;width:.9em;height:.9em;margin:0 .3em 0 1em;vertical-align:-.1em}
)";

std::string escaped(const std::string& text) {
  std::string out;
  for (const char c : printable(text)) {
    switch (c) {
      case '&':
        out += "&amp;";
        break;
      case '<':
        out += "&lt;";
        break;
      case '>':
        out += "&gt;";
        break;
      case '"':
        out += "&quot;";
        break;
      default:
        out += c;
    }
  }
  return out;
}

std::string escaped_lines(const std::string& text) {
  std::istringstream lines(text);
  std::string out;
  for (std::string line; std::getline(lines, line);) out += escaped(line) + "\n";
  return out;
}

double seconds_of(std::int64_t at) {
  return static_cast<double>(at) / static_cast<double>(Duration(seconds(1)).count());
}
double x_of(std::int64_t at) {
  return kLeft + seconds_of(at) * kPixelsPerSecond;
}

std::string box(const char* kind, std::int64_t begin, std::int64_t end, int y, int height,
                const std::string& words) {
  return fmt::format(
      "<rect class=\"{}\" x=\"{:.1f}\" y=\"{}\" width=\"{:.1f}\" "
      "height=\"{}\"><title>{}</title></rect>\n",
      kind, x_of(begin), y, std::max(1.0, x_of(end) - x_of(begin)), height, escaped(words));
}

// One fault: the entries from "asked" to "healed" or to what failed last.
struct Fault {
  std::string name;
  std::string where;
  std::int64_t begin = 0;
  std::int64_t end = 0;
  std::optional<std::int64_t> seen = {};  // when it was seen to have an effect
  std::array<std::string, 4> words = {};  // by Stage
};

std::vector<Fault> faults_of(const std::vector<Entry>& entries) {
  std::vector<Fault> faults;
  for (const Entry& entry : entries) {
    if (entry.stage == Stage::asked)
      faults.push_back({.name = entry.fault, .where = entry.where, .begin = entry.at.count()});
    if (faults.empty()) continue;
    Fault& fault = faults.back();
    fault.end = entry.at.count();
    if (entry.stage == Stage::effective && entry.reached) fault.seen = entry.at.count();
    fault.words[static_cast<std::size_t>(entry.stage)] =
        (entry.reached ? "" : "not confirmed: ") + entry.words;
  }
  return faults;
}

// A fault on "all" nodes includes the spare node only if the fault starts it.
bool affects(const Fault& fault, const Place& place, const Place* spare) {
  if (fault.where != "all") return fault.where == place.name;
  if (spare == nullptr || spare->name != place.name) return true;
  return std::ranges::any_of(Nemesis::kinds(), [&fault](const Nemesis::Kind& kind) {
    return kind.name == fault.name && kind.needs.contains("spare");
  });
}

const char* kind_of(const check::Operation& operation) {
  if (operation.outcome == check::Outcome::info) return "info";
  if (operation.outcome == check::Outcome::fail) return "fail";
  return check::is_pure_read(operation) ? "read" : "write";
}

class Chart {
 public:
  explicit Chart(const Story& story) : story_(story), faults_(faults_of(story.faults)) {
    for (const check::Operation& each : story.history.operations)
      end_ = std::max({end_, each.called, each.returned == check::kOpen ? 0 : each.returned});
    for (const Fault& each : faults_) end_ = std::max(end_, each.end);
  }

  std::string draw() {
    const int nodes = static_cast<int>(story_.places.size());
    const int clients = static_cast<int>(story_.clients);
    const int height = kAxisHeight + nodes * kNodeHeight + clients * kClientHeight + 8;
    std::string out = fmt::format(
        "<div class=\"chart\"><svg width=\"{0:.0f}\" height=\"{1}\" viewBox=\"0 0 {0:.0f} {1}\">\n",
        x_of(end_) + 20, height);
    for (std::int64_t s = 0; Duration(seconds(s)).count() <= end_; ++s) {
      const double x = x_of(Duration(seconds(s)).count());
      out += fmt::format(
          "<line x1=\"{0:.0f}\" x2=\"{0:.0f}\" y1=\"{1}\" y2=\"{2}\"/><text x=\"{0:.0f}\" "
          "y=\"14\">{3} "
          "s</text>\n",
          x, kAxisHeight, height, s);
    }
    draw_faults(out);
    draw_operations(out, kAxisHeight + nodes * kNodeHeight);
    return out + "</svg></div>\n";
  }

  [[nodiscard]] const std::vector<Fault>& faults() const { return faults_; }

 private:
  void draw_faults(std::string& out) const {
    int y = kAxisHeight;
    for (const Place& place : story_.places) {
      out += fmt::format("<text x=\"4\" y=\"{}\">{}</text>\n", y + 16, escaped(place.name));
      for (const Fault& fault : faults_) {
        if (!affects(fault, place, story_.spare)) continue;
        out += box("fault", fault.begin, fault.end, y + 2, kNodeHeight - 5,
                   fault.name + ": " + fault.words[0]);
        if (fault.seen)
          out += box("seen", *fault.seen, *fault.seen + 30'000'000, y + 2, kNodeHeight - 5,
                     fault.name + ": " + fault.words[2]);
        // The nested svg clips the label to the fault's box.
        out += fmt::format(
            "<svg x=\"{:.1f}\" y=\"{}\" width=\"{:.1f}\" height=\"{}\"><text x=\"2\" "
            "y=\"16\">{}</text></svg>\n",
            x_of(fault.begin), y, x_of(fault.end) - x_of(fault.begin), kNodeHeight,
            escaped(fault.name));
      }
      y += kNodeHeight;
    }
  }

  void draw_operations(std::string& out, int top) const {
    for (std::size_t i = 0; i < story_.clients; ++i)
      out += fmt::format("<text x=\"4\" y=\"{}\">{}</text>\n",
                         top + static_cast<int>(i) * kClientHeight + 13,
                         i + 1 < story_.clients ? fmt::format("client {}", i) : "final checks");
    // What is wrong comes last, to lie above all others.
    std::string wrong;
    for (const check::Operation& each : story_.history.operations) {
      const int y = top + static_cast<int>(each.client % story_.clients) * kClientHeight + 3;
      const bool suspect =
          std::ranges::count(story_.verdict.suspects, Suspect{each.client, each.called}) > 0;
      const std::int64_t end = each.returned == check::kOpen ? each.called : each.returned;
      (suspect ? wrong : out) += box(suspect ? "bad" : kind_of(each), each.called, end, y,
                                     kClientHeight - 4, describe(each, story_.history.unit));
    }
    out += wrong;
  }

  const Story& story_;
  const std::vector<Fault> faults_;
  std::int64_t end_ = 0;
};

std::string table_of(const std::vector<Fault>& faults) {
  std::string out =
      "<table><tr><th>time (s)<th>fault<th>node<th>injection<th>observed effect<th>healing</tr>\n";
  for (const Fault& each : faults)
    out += fmt::format("<tr><td>{:.2f}<td>{}<td>{}<td>{}<td>{}<td>{}</tr>\n",
                       seconds_of(each.begin), escaped(each.name), escaped(each.where),
                       escaped(each.words[1]), escaped(each.words[2]), escaped(each.words[3]));
  return out + "</table>\n";
}

}  // namespace

std::string render_report(const Story& story) {
  Chart chart(story);
  const bool is_fine = story.verdict.cause == Cause::none;
  std::string out = fmt::format(
      "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><meta name=\"viewport\" "
      "content=\"width=device-width\"><title>Lockstep, {0}</title><style>{1}</style>\n"
      "<h1>{0}: <span class=\"{2}\">{3}</span></h1>\n",
      escaped(story.title), kStyle, is_bug(story.verdict.cause) ? "bug" : "",
      in_a_word(story.verdict.cause));
  if (!is_fine) out += "<pre>" + escaped_lines(story.verdict.words) + "</pre>\n";
  out += "<p>To run it again: <code>" + escaped(story.command) + "</code></p>\n" + chart.draw();
  out +=
      "<p class=\"key\"><span style=\"background:var(--fault)\"></span>fault"
      "<span style=\"background:var(--seen)\"></span>effect observed"
      "<span style=\"background:var(--ok)\"></span>write<span "
      "style=\"background:var(--read)\"></span>"
      "read<span style=\"background:var(--no)\"></span>failed"
      "<span style=\"background:var(--unknown)\"></span>unknown outcome"
      "<span style=\"background:var(--bad)\"></span>part of the violation</p>\n";
  return out + table_of(chart.faults()) + "</html>\n";
}

}  // namespace lockstep::chaos
