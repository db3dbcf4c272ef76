#include "tests/sql/support/support.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <cinttypes>
#include <cstdio>

#include "sql/exec/connection.h"

namespace lockstep::sql {
namespace {

std::string hex(const std::string& bytes) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  std::string out;
  for (const char c : bytes) {
    const auto b = static_cast<unsigned char>(c);
    out.push_back(kDigits[b >> 4]);
    out.push_back(kDigits[b & 15]);
  }
  return out;
}

struct ShowCell {
  std::string operator()(wire::Null) const { return "null"; }
  std::string operator()(std::int64_t v) const { return std::to_string(v); }
  std::string operator()(double v) const {
    char text[40];
    std::snprintf(text, sizeof text, "%.15g", v);
    return text;
  }
  std::string operator()(const std::string& v) const { return "'" + v + "'"; }
  std::string operator()(const Bytes& v) const { return "x'" + hex(v.value) + "'"; }
};

std::string join(const std::vector<std::string>& parts, const char* between) {
  std::string out;
  for (std::size_t i = 0; i < parts.size(); ++i) out += (i == 0 ? "" : between) + parts[i];
  return out;
}

struct ShowOutcome {
  std::string operator()(std::monostate) const { return "{}"; }
  std::string operator()(const Counters& v) const {
    return "(" + std::to_string(v.last_insert_id) + "," + std::to_string(v.rows_affected) + ")";
  }
  std::string operator()(const SqlError& v) const { return (v.rows_wanted ? "?!" : "!") + v.text; }
  std::string operator()(const Rows& v) const {
    std::vector<std::string> names;
    std::vector<std::string> types;
    for (const Column& column : v.columns) {
      names.push_back(column.name);
      types.push_back(column.type);
    }
    std::string out = join(names, ",") + " [" + join(types, ",") + "]";
    for (std::size_t i = 0; i < v.cells.size(); ++i) {
      const bool first = i % v.columns.size() == 0;
      out += first ? (i == 0 ? " " : " / ") : ",";
      out += std::visit(ShowCell{}, v.cells[i]);
    }
    return out;
  }
};

}  // namespace

std::string command(const std::vector<Text>& texts, const Options& options) {
  wire::CommandWriter writer(options.kind, options.transaction, options.no_parse, options.timeout);
  if (!options.key.empty()) writer.key(options.key);
  for (const Text& text : texts) {
    writer.statement(text.sql);
    for (const Param& parameter : text.parameters)
      writer.parameter(parameter.name, parameter.value);
  }
  std::string bytes = writer.take();
  wire::stamp_command(bytes,
                      {WallTime{options.stamp}, options.seed, options.foreign_keys, options.room});
  return bytes;
}

std::string show(const CommandResult& result) {
  if (!result.error.empty()) return "error: " + result.error;
  std::vector<std::string> parts;
  for (const auto& statement : result.statements)
    parts.push_back(std::visit(ShowOutcome{}, statement.outcome));
  return join(parts, "; ");
}

std::uint64_t hash_of(const CommandResult& result) {
  RunningHash hash;
  add_to(hash, result);
  return hash.value();
}

raft::Entry entry(std::uint64_t index, std::string payload) {
  return {.term = {1},
          .index = {index},
          .kind = payload.empty() ? raft::EntryKind::noop : raft::EntryKind::pages,
          .payload = Blob(std::move(payload))};
}

std::string made_by_sqlite(const std::string& sql) {
  initialise_sqlite();  // It is configured once, before its first use.
  sqlite3* db = nullptr;
  EXPECT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
  EXPECT_EQ(sqlite3_exec(db, sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK)
      << sqlite3_errmsg(db);
  sqlite3_int64 size = 0;
  unsigned char* const bytes = sqlite3_serialize(db, "main", &size, 0);
  std::string file(reinterpret_cast<char*>(bytes), static_cast<std::size_t>(size));
  sqlite3_free(bytes);
  sqlite3_close(db);
  return file;
}

Rig::Rig(DatabaseOptions wanted, std::uint64_t disk_seed) : disk(Rng(disk_seed)), options(wanted) {
  reopen();
}

Status apply_all(Database& database, std::span<const raft::Entry> entries) {
  while (!entries.empty()) {
    TRY_ASSIGN(const std::size_t count, database.apply(entries));
    entries = entries.subspan(count);
  }
  return {};
}

void Rig::new_writer() {
  writer = std::make_unique<LocalWriter>(*database, std::max(Term{1}, database->durable().term));
  writer->on_entry = [this](const raft::Entry& applied) {
    if (keeps_log) log.push_back(applied);
  };
}

Status Rig::apply(std::span<const raft::Entry> entries) {
  new_writer();
  return apply_all(*database, entries);
}

void Rig::close() {
  writer.reset();
  reader.reset();
  database.reset();
}

void Rig::reopen() {
  close();
  auto opened = Database::open(disk, options);
  if (!opened) FAIL() << opened.error().text;
  database = std::move(*opened);
  new_writer();
  auto reading = database->new_reader();
  if (!reading) FAIL() << reading.error().text;
  reader = std::move(*reading);
}

std::vector<std::string> Rig::batch(const std::vector<std::string>& commands) {
  std::vector<std::string> shown;
  while (shown.size() < commands.size()) {
    const auto results = writer->write_batch(std::span(commands).subspan(shown.size()));
    if (!results) {
      shown.push_back("failed: " + results.error().text);
      continue;
    }
    for (const CommandResult& result : *results) shown.push_back(show(result));
  }
  return shown;
}

std::string Rig::run(const std::vector<Text>& texts, const Options& wanted) {
  return batch({command(texts, wanted)})[0];
}

std::string Rig::request(const std::vector<Text>& texts, Options wanted) {
  wanted.kind = wire::CommandKind::request;
  return run(texts, wanted);
}

std::string Rig::query(const std::vector<Text>& texts, Options wanted) {
  wanted.kind = wire::CommandKind::query;
  const auto result = reader->query(command(texts, wanted));
  return result ? show(*result) : std::string("failed: ") + result.error().text;
}

bool Rig::is_read_only(const std::vector<Text>& texts) {
  return reader->is_read_only(command(texts), {}).value();
}

std::uint64_t Rig::content() {
  auto hash = database->content_hash();
  if (!hash) {
    ADD_FAILURE() << hash.error().text;
    return 0;
  }
  return *hash;
}

}  // namespace lockstep::sql
