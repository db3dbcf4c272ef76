#include "fuzz/sql_replica.h"

#include <cstdio>
#include <utility>

#include "base/check.h"
#include "base/rng.h"

namespace lockstep::fuzz {
namespace {

Share applied_in_all;

std::string shown(const sql::Cell& cell) {
  if (const auto* number = std::get_if<std::int64_t>(&cell)) return std::to_string(*number);
  if (const auto* text = std::get_if<std::string>(&cell)) return *text;
  if (const auto* blob = std::get_if<sql::Bytes>(&cell)) return 'x' + blob->value;
  char digits[40] = "";
  if (const auto* real = std::get_if<double>(&cell))
    std::snprintf(digits, sizeof digits, "%.17g", *real);
  return digits;
}

std::string shown(const sql::CommandResult& result) {
  std::string out = result.error.empty() ? "" : "error: " + result.error;
  for (const auto& statement : result.statements) {
    out += "; ";
    if (const auto* error = std::get_if<sql::SqlError>(&statement.outcome))
      out += '!' + error->text;
    if (const auto* counters = std::get_if<sql::Counters>(&statement.outcome))
      out +=
          std::to_string(counters->last_insert_id) + ',' + std::to_string(counters->rows_affected);
    const auto* rows = std::get_if<sql::Rows>(&statement.outcome);
    if (rows == nullptr) continue;
    for (const sql::Column& column : rows->columns) out += column.name + '|';
    for (const sql::Cell& cell : rows->cells) out += '|' + shown(cell);
  }
  return out;
}

void copy_part(sql::Database& from, sql::ImagePart part, env::Disk& to, const char* name) {
  constexpr std::uint64_t kStep = 65'536;
  const auto file = to.open(name, env::OpenMode::create);
  CHECK(file && (*file)->truncate(0));
  for (std::uint64_t at = 0;; at += kStep) {
    const auto piece = from.read_image(part, at, kStep);
    CHECK(piece);
    if (piece->empty()) return;
    CHECK((*file)->write(at, *piece));
  }
}

}  // namespace

Share share() {
  return applied_in_all;
}

Replica::Replica(int cache_pages) : disk_(Rng(1)) {
  options_.cache_pages = cache_pages;
  options_.limits.steps_max = 100'000;
  options_.step_limit = 3'000;
  open();
}

std::vector<std::string> Replica::apply(const std::vector<std::string>& commands) {
  std::vector<raft::Entry> entries;
  std::uint64_t index = database_->status().applied.value;
  for (const std::string& command : commands)
    entries.push_back(
        {Term{1}, LogIndex{++index}, raft::EntryKind::command, Blob(std::string(command))});
  const auto applied = database_->apply(entries);
  if (!applied) {
    std::fprintf(stderr, "an entry ends the node: %s\n", applied.error().text.c_str());
    CHECK(applied);
  }
  std::vector<std::string> answers;
  for (const auto& one : *applied) {
    answers.push_back(shown(one.result));
    for (const auto& statement : one.result.statements) {
      ++applied_in_all.statements;
      applied_in_all.succeeded += std::holds_alternative<sql::SqlError>(statement.outcome) ? 0 : 1;
    }
  }
  return answers;
}

void Replica::reopen() {
  CHECK(database_->durable_point());
  database_.reset();
  ++options_.seed;
  open();
}

void Replica::become(Replica& other) {
  const auto label = other.database_->pin_image();
  CHECK(label);
  copy_part(*other.database_, sql::ImagePart::main, disk_, sql::kStagedMain);
  copy_part(*other.database_, sql::ImagePart::wal, disk_, sql::kStagedWal);
  other.database_->unpin_image();
  database_.reset();
  CHECK(sql::install_image(disk_, *label, {.members = {{.id = {"other"}, .address = "other:1"}}}));
  ++options_.seed;
  open();
}

std::uint64_t Replica::content() {
  const auto hash = database_->content_hash();
  CHECK(hash);
  return *hash;
}

void Replica::open() {
  auto opened = sql::Database::open(disk_, options_);
  if (!opened) std::fprintf(stderr, "cannot open: %s\n", opened.error().text.c_str());
  CHECK(opened);
  database_ = std::move(*opened);
}

}  // namespace lockstep::fuzz
