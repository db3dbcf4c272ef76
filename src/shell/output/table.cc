#include "shell/output/table.h"

#include <algorithm>
#include <cctype>

#include "shell/util/text.h"

namespace lockstep::shell {

std::string cell_text(const Json& cell, const Look& look) {
  if (cell.kind == Json::Kind::null) return look.null;
  const bool nested = cell.kind == Json::Kind::array || cell.kind == Json::Kind::object;
  return nested ? to_text(cell) : cell.text;
}

namespace {

// Escapes what Markdown or HTML would interpret. An underscore inside a word is left alone.
std::string markdown_text(std::string_view line) {
  const auto is_letter = [&](std::size_t at) {
    return at < line.size() && std::isalnum(static_cast<unsigned char>(line[at])) != 0;
  };
  std::string out;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (c == '<' || c == '>' || c == '&') {
      out += c == '&' ? "&amp;" : c == '<' ? "&lt;" : "&gt;";
      continue;
    }
    const bool emphasis = c == '_' && !(i > 0 && is_letter(i - 1) && is_letter(i + 1));
    if (emphasis || std::string_view("\\|`*[]~$").contains(c)) out += '\\';
    out += c;
  }
  return out;
}

}  // namespace

// What the lines of a table are made of. An empty `top_left`: there is no line above and below.
struct TablePrinter::Borders {
  std::string_view side, dash;
  std::string_view top_left, top, top_right;
  std::string_view left, cross, right;
  std::string_view bottom_left, bottom, bottom_right;
};

const TablePrinter::Borders& TablePrinter::borders() const {
  static constexpr Borders kColumn{"|", "-", "+", "+", "+", "+", "+", "+", "+", "+", "+"};
  static constexpr Borders kBox{"│", "─", "┌", "┬", "┐", "├", "┼", "┤", "└", "┴", "┘"};
  static constexpr Borders kMarkdown{"|", "-", "", "", "", "|", "|", "|", "", "", ""};
  if (look_.mode == Mode::box) return kBox;
  return look_.mode == Mode::markdown ? kMarkdown : kColumn;
}

std::vector<std::string> TablePrinter::lines(std::string_view text) const {
  std::vector<std::string> lines = lines_of_cell(text);
  if (look_.mode != Mode::markdown) return lines;
  std::string joined;
  for (const std::string& line : lines) {
    if (&line != &lines.front()) joined += "<br>";
    joined += markdown_text(line);
  }
  return {joined};
}

void TablePrinter::add(const std::string& text, std::size_t column) {
  for (const std::string& line : lines(text))
    widths_[column] = std::max(widths_[column], width_of(line));
  cells_.push_back(text);
  kept_bytes_ += sizeof(std::string) + text.size();
}

void TablePrinter::begin(const Json& columns) {
  widths_.assign(columns.items.size(), look_.mode == Mode::markdown ? 3 : 0);
  for (std::size_t i = 0; i < columns.items.size(); ++i) {
    if (look_.headers || look_.mode == Mode::markdown) {
      add(columns.items[i].text, i);
    } else {
      cells_.emplace_back();
    }
    nulls_.push_back(false);
  }
}

void TablePrinter::row(const Json& cells) {
  if (kept_bytes_ > kept_bytes_max_ && cells_.size() > widths_.size()) {
    end();
    // The names stay, and so do the widths: mostly the tables look like one.
    cells_.resize(widths_.size());
    nulls_.resize(widths_.size());
    kept_bytes_ = 0;
  }
  for (std::size_t i = 0; i < widths_.size(); ++i) {
    static const Json kNull;
    const Json& cell = i < cells.items.size() ? cells.items[i] : kNull;
    add(cell_text(cell, look_), i);
    nulls_.push_back(cell.kind == Json::Kind::null);
  }
}

void TablePrinter::end() {
  const std::size_t columns = widths_.size();
  if (columns == 0) return;
  const Borders& b = borders();
  if (!b.top_left.empty()) print_rule(b.top_left, b.top, b.top_right);
  if (look_.headers || look_.mode == Mode::markdown) {
    print_row(0, Colour::bold);
    if (cells_.size() > columns || b.top_left.empty()) print_rule(b.left, b.cross, b.right);
  }
  for (std::size_t first = columns; first < cells_.size(); first += columns)
    print_row(first, Colour::none);
  if (!b.top_left.empty()) print_rule(b.bottom_left, b.bottom, b.bottom_right);
}

void TablePrinter::print_rule(std::string_view left, std::string_view middle,
                              std::string_view right) {
  std::string line(left);
  for (std::size_t i = 0; i < widths_.size(); ++i) {
    if (i > 0) line += middle;
    for (std::size_t k = 0; k < widths_[i] + 2; ++k) line += borders().dash;
  }
  output_.write(line.append(right) + '\n');
}

// As many lines as its highest cell has.
void TablePrinter::print_row(std::size_t first, Colour colour) {
  std::vector<std::vector<std::string>> cells;
  std::size_t height = 1;
  for (std::size_t i = 0; i < widths_.size(); ++i) {
    cells.push_back(lines(cells_[first + i]));
    height = std::max(height, cells.back().size());
  }
  for (std::size_t line = 0; line < height; ++line) {
    for (std::size_t i = 0; i < widths_.size(); ++i) {
      const std::string text = line < cells[i].size() ? cells[i][line] : std::string();
      output_.write(borders().side);
      output_.write(" ");
      output_.write(nulls_[first + i] ? Colour::faint : colour, text);
      output_.write(std::string(widths_[i] - width_of(text) + 1, ' '));
    }
    output_.write(borders().side);
    output_.write("\n");
  }
}

}  // namespace lockstep::shell
