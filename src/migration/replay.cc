#include "migration/replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "migration/own_errors.h"
#include "migration/version_risks.h"
#include "wire/command.h"

namespace lockstep::migration {
namespace {

// A write-ahead file that grew so long goes into the database.
constexpr std::uint64_t kWalBytesMax = 64u << 20;

}  // namespace

void Doubts::add(std::string doubt) {
  if (++count <= kToldMax) told.push_back(std::move(doubt));
}

Status Replay::apply(const Record& record) {
  if (record.kind != Record::Kind::command) return {};
  TRY_ASSIGN(const RqliteCommand command, decode_command(record.data));
  switch (command.kind) {
    case RqliteCommand::Kind::query:
    case RqliteCommand::Kind::noop:
    case RqliteCommand::Kind::load:  // What is left of these has no effect: see Tail.
    case RqliteCommand::Kind::load_chunk:
      return {};
    case RqliteCommand::Kind::execute:
    case RqliteCommand::Kind::execute_query:
      break;
    default:
      doubts_.add("entry " + to_string(record.at.index) + " has an unknown command type (" +
                  std::to_string(static_cast<std::uint64_t>(command.kind)) + ")");
      return {};
  }
  TRY_ASSIGN(Translated translated, translate(command));
  wire::stamp_command(translated.command, {.now = record.appended.value_or(WallTime{}),
                                           .seed = record.at.index.value,
                                           .foreign_keys = foreign_keys_});
  asked_chance_ = false;
  TRY_ASSIGN(const sql::CommandResult result, writer_.write(translated.command));
  ++carried_out_;
  judge(record, command, translated, translated.command, result);
  if (database_.status().wal_bytes < kWalBytesMax) return {};
  return database_.checkpoint(sql::Checkpoint::restart_wal);
}

void Replay::judge(const Record& record, const RqliteCommand& command, const Translated& translated,
                   std::string_view carried_out, const sql::CommandResult& result) {
  const std::string entry = "entry " + to_string(record.at.index);
  foreign_keys_were_set_ = foreign_keys_were_set_ || translated.sets_foreign_keys;
  if (asked_chance_)
    doubts_.add(entry + " uses the current time or a random number, so its replay may differ");
  if (const std::string error = own_error(carried_out, result); !error.empty())
    doubts_.add(entry + " fails in Lockstep but may have succeeded in rqlite: " + error);
  if (translated.has_timeout)
    doubts_.add(entry + " has a db_timeout, so rqlite may have rolled it back");
  const auto decoded = wire::decode_command(carried_out);
  CHECK(decoded.has_value());
  for (const wire::Statement& statement : decoded->statements) {
    const std::string risk = version_risk(statement.sql, same_sqlite_);
    if (risk.empty()) continue;
    doubts_.add(fmt::format("{} {}, which may have given another result in rqlite", entry, risk));
    break;
  }
  if (translated.ambiguous)
    doubts_.add(entry +
                " has several statements in one text, and rqlite may have executed only the last");
  // There a transaction of /db/request goes on behind a statement that cannot be prepared.
  const bool failed = std::ranges::any_of(result.statements, &sql::failed);
  if (command.kind == RqliteCommand::Kind::execute_query && translated.transaction && failed)
    doubts_.add(
        entry +
        " is a transaction that fails in Lockstep, and rqlite may have committed part of it");
}

}  // namespace lockstep::migration
