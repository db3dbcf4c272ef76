#include "migration/tail.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "migration/rqlite_command.h"
#include "sql/util/file_header.h"

namespace lockstep::migration {
namespace {

using Kind = RqliteCommand::Kind;

bool loads(const RqliteCommand& command) {
  return command.kind == Kind::load || command.kind == Kind::load_chunk;
}

// Files on their way. rqlite passes over pieces that do not follow on those before, as they may
// where the log begins with them, and over files that are no database; and so is done here.
class Loads {
 public:
  // The file that this piece completes.
  Result<std::optional<Load>> add(LogIndex at, const Chunk& chunk) {
    const std::string stream(chunk.stream);
    if (chunk.aborted) {
      under_way_.erase(stream);
      return std::nullopt;
    }
    File& file = under_way_[stream];
    if (chunk.number != file.next) return std::nullopt;
    ++file.next;
    file.load.entries.push_back(at);
    TRY(add_beginning(chunk, file.beginning));
    if (!chunk.last) return std::nullopt;
    const File complete = std::move(file);
    under_way_.erase(stream);
    if (complete.beginning != sql::kMagic) return std::nullopt;
    return complete.load;
  }

 private:
  struct File {
    std::int64_t next = 1;
    std::string beginning{};
    Load load{};
  };

  static Status add_beginning(const Chunk& chunk, std::string& beginning) {
    if (beginning.size() == sql::kMagic.size()) return {};
    const Status read = unpack_chunk(chunk, [&](std::string_view piece) -> Status {
      beginning += piece.substr(0, sql::kMagic.size() - beginning.size());
      if (beginning.size() < sql::kMagic.size()) return {};
      return fail(Errc::exists, "that is enough");
    });
    return read || read.error().code == Errc::exists ? Status() : read;
  }

  std::map<std::string, File> under_way_;
};

}  // namespace

Result<Tail> look_at_tail(const RqliteLog& log, raft::Position snapshot) {
  Tail tail{.end = snapshot, .begin = snapshot.index.next()};
  Loads loads_under_way;
  TRY(log.each(tail.begin, [&](const Record& record) -> Result<bool> {
    tail.end = record.at;
    if (record.kind == Record::Kind::configuration) {
      TRY_ASSIGN(tail.members, decode_members(record.data));
    }
    if (record.kind != Record::Kind::command) return true;
    TRY_ASSIGN(const RqliteCommand command, decode_command(record.data));
    if (!loads(command)) return true;
    TRY_ASSIGN(const Chunk chunk, decode_chunk(command));
    TRY_ASSIGN(std::optional<Load> load, loads_under_way.add(record.at.index, chunk));
    if (!load) return true;
    tail.load = std::move(load);
    tail.begin = record.at.index.next();
    return true;
  }));
  return tail;
}

Status unpack_load(const RqliteLog& log, const Load& load, env::File& into) {
  std::uint64_t at = 0;
  const auto put = [&](std::string_view piece) -> Status {
    TRY(into.write(at, piece));
    at += piece.size();
    return {};
  };
  // Of each entry alone.
  const auto unpack = [&put](const Record& record) -> Result<bool> {
    TRY_ASSIGN(const RqliteCommand command, decode_command(record.data));
    TRY_ASSIGN(const Chunk chunk, decode_chunk(command));
    TRY(unpack_chunk(chunk, put));
    return false;
  };
  for (const LogIndex entry : load.entries) TRY(log.each(entry, unpack));
  return {};
}

}  // namespace lockstep::migration
