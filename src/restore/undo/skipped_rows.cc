#include "restore/undo/skipped_rows.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sql/util/schema_text.h"

namespace lockstep::restore {
namespace {

constexpr char kSkippedFile[] = "skipped.txt";
constexpr std::size_t kSkippedExamples = 5;
constexpr std::size_t kSkippedChunkBytes = 256U << 10U;

std::string skipped_line(const SkippedRow& row) {
  return fmt::format("  {} {} stays {}, because {}", sql::name_in_quotes(row.table), row.key,
                     to_string(row.kind), row.reason);
}

}  // namespace

Status SkippedRows::add(const SkippedRow& row) {
  std::vector<bool>& known = known_[row.table];
  if (row.number >= known.size()) known.resize(row.number + 1);
  if (known[row.number]) return {};
  known[row.number] = true;
  ++total_;
  Group& group = groups_[Cause(row.table, row.kind, row.reason)];
  if (++group.rows <= kSkippedExamples) group.examples.push_back(row);
  unwritten_ += host_.terminal.escape(skipped_line(row)) + '\n';
  return unwritten_.size() < kSkippedChunkBytes ? Status() : flush();
}

bool SkippedRows::has_deleted_rows() const {
  return std::ranges::any_of(groups_, [](const auto& each) {
    return std::get<ChangeKind>(each.first) == ChangeKind::deleted;
  });
}

std::vector<std::string> SkippedRows::take_lines(std::string_view heading) {
  if (groups_.empty()) return {};
  std::vector<std::string> lines(1);
  std::uint64_t rows = 0;
  bool names_every_row = true;
  for (const auto& [cause, group] : std::exchange(groups_, {})) {
    rows += group.rows;
    if (group.rows <= kSkippedExamples) {
      for (const SkippedRow& row : group.examples) lines.push_back(skipped_line(row));
      continue;
    }
    const SkippedRow& first = group.examples.front();
    lines.push_back(fmt::format("  {}: {}, each of which stays {}, because {}",
                                sql::name_in_quotes(first.table), rows_text(group.rows),
                                to_string(first.kind), first.reason));
    lines.push_back("    for example " + first.key);
    for (std::size_t i = 1; i < kSkippedExamples; ++i) lines.back() += "; " + group.examples[i].key;
    names_every_row = false;
  }
  lines.front() = fmt::format("{} {}:", rows_text(rows), heading);
  if (!names_every_row) {
    const Result<std::string> path = save();
    lines.push_back(path ? "The complete list is in " + *path
                         : "The complete list cannot be saved: " +
                               host_.files.explain(path.error()));
  }
  unwritten_.clear();
  written_ = 0;
  return lines;
}

Status SkippedRows::flush() {
  TRY_ASSIGN(const auto file, host_.files.open(kSkippedFile));
  TRY(file->truncate(written_));
  TRY(file->write(written_, unwritten_));
  written_ += std::exchange(unwritten_, {}).size();
  return {};
}

Result<std::string> SkippedRows::save() {
  TRY(flush());
  return host_.files.keep(kSkippedFile, fmt::format("-skipped-{}.txt", total_));
}

}  // namespace lockstep::restore
