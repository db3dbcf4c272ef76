#include "shell/output/rows.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/utf8.h"
#include "shell/output/table.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::array<std::pair<std::string_view, Mode>, 8> kModes{{{"column", Mode::column},
                                                                   {"box", Mode::box},
                                                                   {"markdown", Mode::markdown},
                                                                   {"csv", Mode::csv},
                                                                   {"tabs", Mode::tabs},
                                                                   {"list", Mode::list},
                                                                   {"line", Mode::line},
                                                                   {"json", Mode::json}}};

class Base : public RowPrinter {
 public:
  Base(const Look& look, Output& output) : look_(look), output_(output) {}

 protected:
  // As it goes out: exactly, but for a terminal.
  [[nodiscard]] std::string shown(std::string text) const {
    return output_.is_terminal() ? harmless(text) : std::move(text);
  }
  // On a terminal, a value also stays on its line and cannot pass for another row.
  [[nodiscard]] std::string shown_in_line(std::string text) const {
    return output_.is_terminal() ? harmless_line(text) : std::move(text);
  }
  const Look& look_;
  Output& output_;
};

// csv, tabs, list.
class Separated final : public Base {
 public:
  using Base::Base;
  void begin(const Json& columns) override {
    if (look_.headers) row(columns);
  }
  void row(const Json& cells) override {
    std::string line;
    for (std::size_t i = 0; i < cells.items.size(); ++i) {
      if (i > 0) line += separator();
      const Json& cell = cells.items[i];
      const std::string text = cell_text(cell, look_);
      // .import skips a row of separators alone.
      const bool blank = i + 1 == cells.items.size() && line.size() == i && trimmed(text).empty();
      const bool quotes =
          cell.kind != Json::Kind::null && needs_quotes(text, blank, cells.items.size());
      line += quotes ? in_quotes(text) : text;
    }
    output_.write(shown_in_line(std::move(line)) + '\n');
  }
  void end() override {}

 private:
  [[nodiscard]] char separator() const {
    if (look_.mode == Mode::csv) return ',';
    return look_.mode == Mode::tabs ? '\t' : '|';
  }
  // The text NULL is quoted, so that it differs from NULL; a lone empty one, from no row at all.
  [[nodiscard]] bool needs_quotes(std::string_view text, bool blank, std::size_t columns) const {
    if (look_.mode == Mode::tabs && columns > 1)
      return text.find_first_of("\t\r\n") != std::string_view::npos || text.starts_with('"') ||
             blank || could_be_dropped(text);
    if (look_.mode != Mode::csv) return false;
    return text.find_first_of(",\"\r\n") != std::string_view::npos || text == look_.null || blank ||
           text.starts_with(' ') || text.ends_with(' ') || could_be_dropped(text);
  }
  // Readers drop a byte order mark that begins a file, a Ctrl-Z that ends it, and blank rows.
  static bool could_be_dropped(std::string_view text) {
    return text.starts_with(kByteOrderMark) || text == "\x1A" ||
           (!text.empty() && trimmed(text).empty());
  }
  static std::string in_quotes(std::string_view text) {
    std::string out = "\"";
    for (const char c : text) {
      if (c == '"') out += '"';
      out += c;
    }
    return out + '"';
  }
};

class Lines final : public Base {
 public:
  using Base::Base;
  void begin(const Json& columns) override {
    for (const Json& each : columns.items) {
      names_.push_back(shown_in_line(each.text));
      width_ = std::max(width_, width_of(names_.back()));
    }
  }
  void row(const Json& cells) override {
    if (std::exchange(any_, true)) output_.write("\n");
    for (std::size_t i = 0; i < cells.items.size() && i < names_.size(); ++i) {
      output_.write(std::string(width_ - width_of(names_[i]), ' '));
      output_.write(Colour::bold, names_[i]);
      output_.write(" = " + shown_in_line(cell_text(cells.items[i], look_)) + '\n');
    }
  }
  void end() override {}

 private:
  std::vector<std::string> names_;
  std::size_t width_ = 0;
  bool any_ = false;
};

class Objects final : public Base {
 public:
  using Base::Base;
  void begin(const Json& columns) override {
    for (const Json& each : columns.items) names_.push_back(json_string(each.text));
    output_.write("[");
  }
  void row(const Json& cells) override {
    std::string text = std::exchange(any_, true) ? ",\n  {" : "\n  {";
    for (std::size_t i = 0; i < cells.items.size() && i < names_.size(); ++i)
      text += (i > 0 ? ",\n    " : "\n    ") + names_[i] + ": " + to_text(cells.items[i]);
    if (!is_valid_utf8(text)) text = to_valid_utf8(text);  // JSON has no form for such bytes.
    output_.write(shown(text + "\n  }"));
  }
  void end() override { output_.write(any_ ? "\n]\n" : "]\n"); }

 private:
  std::vector<std::string> names_;
  bool any_ = false;
};

class Texts final : public Base {
 public:
  using Base::Base;
  void begin(const Json&) override {}
  void row(const Json& cells) override {
    for (const Json& cell : cells.items) output_.write(shown(cell_text(cell, look_)) + '\n');
  }
  void end() override {}
};

}  // namespace

std::optional<Mode> parse_mode(std::string_view name) {
  if (same_word(name, "table")) return Mode::column;  // sqlite3's name of it
  for (const auto& [known, mode] : kModes)
    if (same_word(name, known)) return mode;
  return std::nullopt;
}

std::string_view name_of(Mode mode) {
  const auto found = std::ranges::find(kModes, mode, [](const auto& each) { return each.second; });
  return found == kModes.end() ? "text" : found->first;
}

std::string all_modes() {
  std::string names;
  for (const auto& each : kModes) names += (names.empty() ? "" : ", ") + std::string(each.first);
  return names;
}

std::unique_ptr<RowPrinter> make_row_printer(const Look& look, Output& output) {
  switch (look.mode) {
    case Mode::column:
    case Mode::box:
    case Mode::markdown:
      return std::make_unique<TablePrinter>(look, output);
    case Mode::csv:
    case Mode::tabs:
    case Mode::list:
      return std::make_unique<Separated>(look, output);
    case Mode::line:
      return std::make_unique<Lines>(look, output);
    case Mode::json:
      return std::make_unique<Objects>(look, output);
    case Mode::text:
      break;
  }
  return std::make_unique<Texts>(look, output);
}

}  // namespace lockstep::shell
