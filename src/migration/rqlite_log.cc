#include "migration/rqlite_log.h"

#include <utility>

#include "migration/msgpack.h"

namespace lockstep::migration {
namespace {

constexpr std::uint64_t kCommand = 0;
constexpr std::uint64_t kConfiguration = 5;
constexpr std::size_t kKeyBytes = 8;
// Days from 0001-01-01 to 1970-01-01, in seconds: Go's own form counts from there.
constexpr std::int64_t kGoEpoch = 62'135'596'800;
constexpr std::int64_t kSecondsMax = 1LL << 40;

std::uint64_t big(std::string_view bytes) {
  std::uint64_t value = 0;
  for (const char c : bytes) value = value << 8 | static_cast<unsigned char>(c);
  return value;
}

std::optional<WallTime> time_of(std::int64_t seconds, std::uint64_t nanoseconds) {
  if (seconds < -kSecondsMax || seconds > kSecondsMax || nanoseconds >= 1'000'000'000)
    return std::nullopt;
  return WallTime{seconds * 1000 + static_cast<std::int64_t>(nanoseconds / 1'000'000)};
}

// Which form it has depends on the version of the library: that of a MessagePack timestamp, of 4, 8
// or 12 bytes, or Go's own, a version and then seconds, nanoseconds and the time zone.
std::optional<WallTime> decode_time(std::string_view bytes) {
  switch (bytes.size()) {
    case 4:
      return time_of(static_cast<std::int64_t>(big(bytes)), 0);
    case 8: {
      constexpr unsigned kSecondsBits = 34;
      const std::uint64_t both = big(bytes);
      const std::uint64_t seconds = both & ((std::uint64_t{1} << kSecondsBits) - 1);
      return time_of(static_cast<std::int64_t>(seconds), both >> kSecondsBits);
    }
    case 12:
      return time_of(static_cast<std::int64_t>(big(bytes.substr(4))), big(bytes.substr(0, 4)));
    case 15:
    case 16: {
      const std::uint64_t since_year_1 = big(bytes.substr(1, 8));
      if (since_year_1 > static_cast<std::uint64_t>(kSecondsMax)) return std::nullopt;
      return time_of(static_cast<std::int64_t>(since_year_1) - kGoEpoch, big(bytes.substr(9, 4)));
    }
    default:
      return std::nullopt;
  }
}

std::unexpected<Error> damaged(LogIndex index, const std::string& what) {
  return fail(Errc::corrupt, "raft.db is damaged: entry " + to_string(index) + " " + what);
}

}  // namespace

Result<Record> decode_record(std::string_view bytes) {
  MsgpackReader in(bytes);
  Record record;
  std::uint64_t type = ~std::uint64_t{0};
  for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
    const std::string_view name = in.bytes();
    if (name == "Index")
      record.at.index.value = in.integer();
    else if (name == "Term")
      record.at.term.value = in.integer();
    else if (name == "Type")
      type = in.integer();
    else if (name == "Data")
      record.data = in.bytes();
    else if (name == "AppendedAt")
      record.appended = decode_time(in.bytes());
    else
      in.skip();
  }
  if (!in.ok() || record.at.index == LogIndex{})
    return fail(Errc::corrupt, "raft.db is damaged: an entry is malformed");
  if (type == kCommand) record.kind = Record::Kind::command;
  if (type == kConfiguration) record.kind = Record::Kind::configuration;
  return record;
}

Result<std::vector<std::string>> decode_members(std::string_view data) {
  MsgpackReader in(data);
  std::vector<std::string> ids;
  for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
    if (in.bytes() != "Servers") {
      in.skip();
      continue;
    }
    for (std::uint32_t servers = in.array(); servers > 0 && in.ok(); --servers)
      for (std::uint32_t fields = in.map(); fields > 0 && in.ok(); --fields) {
        if (in.bytes() == "ID")
          ids.emplace_back(in.bytes());
        else
          in.skip();
      }
  }
  if (!in.ok()) return fail(Errc::corrupt, "raft.db is damaged: a list of nodes is malformed");
  return ids;
}

Result<RqliteLog> RqliteLog::open(std::unique_ptr<env::File> file) {
  TRY_ASSIGN(const BoltFile pairs, BoltFile::open(*file));
  return RqliteLog(std::move(file), pairs);
}

Status RqliteLog::each(LogIndex from, const See& see) const {
  std::string key(kKeyBytes, '\0');
  for (std::size_t i = 0; i < kKeyBytes; ++i)
    key[i] = static_cast<char>(from.value >> (8 * (kKeyBytes - 1 - i)));
  LogIndex next = from;
  return pairs_.each(
      "logs", key, [&](std::string_view name, std::string_view value) -> Result<bool> {
        if (name.size() != kKeyBytes) return damaged(next, "has a malformed index");
        const LogIndex index{big(name)};
        if (index != next)
          return damaged(next, "is missing, though " + to_string(index) + " is there");
        next = next.next();
        TRY_ASSIGN(const Record record, decode_record(value));
        if (record.at.index != index) return damaged(index, "is stored under the wrong index");
        return see(record);
      });
}

}  // namespace lockstep::migration
