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
  options_.overlay_pages = static_cast<std::size_t>(cache_pages);
  options_.entry_pages = static_cast<std::size_t>(cache_pages);
  options_.limits.write_steps_max = 100'000;
  options_.step_limit = 3'000;
  open();
}

std::vector<std::string> Replica::execute(const std::vector<std::string>& commands) {
  if (writer_ == nullptr) writer_ = std::make_unique<sql::LocalWriter>(*database_);
  writer_->on_entry = [this](const raft::Entry& entry) { entries_.push_back(entry); };
  entries_.clear();
  std::vector<std::string> answers;
  while (answers.size() < commands.size()) {
    const auto results = writer_->write_batch(std::span(commands).subspan(answers.size()));
    // A write that runs out of memory is undone, and the node goes on.
    if (!results && results.error().code == Errc::busy) {
      answers.push_back("failed: " + results.error().text);
      continue;
    }
    if (!results) std::fprintf(stderr, "a write ends the node: %s\n", results.error().text.c_str());
    CHECK(results);
    for (const sql::CommandResult& result : *results) {
      answers.push_back(shown(result));
      for (const auto& statement : result.statements) {
        ++applied_in_all.statements;
        applied_in_all.succeeded += sql::failed(statement) ? 0 : 1;
      }
    }
  }
  return answers;
}

void Replica::follow(const Replica& leader) {
  writer_.reset();
  for (std::span<const raft::Entry> left = leader.entries_; !left.empty();) {
    const auto count = database_->apply(left);
    if (!count) std::fprintf(stderr, "a follower stops: %s\n", count.error().text.c_str());
    CHECK(count);
    left = left.subspan(*count);
  }
}

void Replica::reopen() {
  CHECK(database_->durable_point());
  writer_.reset();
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
  writer_.reset();
  database_.reset();
  CHECK(sql::install_image(disk_, *label, {.members = {{.id = {"other"}, .address = "other:1"}}}));
  ++options_.seed;
  open();
}

std::uint64_t Replica::content() {
  const auto hash = database_->content_hash();
  CHECK(hash);
  CHECK(database_->counted_hash() == database_->status().hash);
  return *hash;
}

void Replica::open() {
  auto opened = sql::Database::open(disk_, options_);
  if (!opened) std::fprintf(stderr, "cannot open: %s\n", opened.error().text.c_str());
  CHECK(opened);
  database_ = std::move(*opened);
}

}  // namespace lockstep::fuzz
