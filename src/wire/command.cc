// The one encoding of commands (format in command.h). The writer appends and patches counts in
// place; the decoder is total: any bytes give a Command or an Error, allocations stay within a
// small multiple of the input, and every command has exactly one encoding.
#include "wire/command.h"

#include <cstring>

#include "base/check.h"
#include "base/hash.h"
#include "wire/command_header.h"

namespace lockstep::wire {
namespace {

constexpr std::uint8_t kVersion = 2;
constexpr std::uint8_t kVersionWithKey = 3;
constexpr std::size_t kUsualSize = 200;  // most commands are no longer

// Two empty length-prefixed fields; a name's length and a tag.
constexpr std::size_t kStatementSizeMin = 8;
constexpr std::size_t kParameterSizeMin = 5;

enum class Tag : std::uint8_t { null = 0, integer = 1, real = 2, text = 3, blob = 4 };

void append_string(std::string& out, std::string_view text) {
  const auto size = static_cast<std::uint32_t>(text.size());
  // A long text would fill the buffer exactly, and the few bytes after it would double it.
  constexpr std::size_t kSpareBytes = 8 + kTrailersSize;
  if (const std::size_t needed = out.size() + text.size() + kSpareBytes; needed > out.capacity())
    out.reserve(needed);
  out.append(reinterpret_cast<const char*>(&size), sizeof size);
  out.append(text);
}

template <class T>
void append_fixed(std::string& out, T value) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

template <class T>
void overwrite(std::string& out, std::size_t at, T value) {
  CHECK(at + sizeof value <= out.size());
  std::memcpy(out.data() + at, &value, sizeof value);
}

struct ValueWriter {
  std::string& out;
  void tag(Tag t) { out.push_back(static_cast<char>(t)); }
  void operator()(Null) { tag(Tag::null); }
  void operator()(std::int64_t v) {
    tag(Tag::integer);
    append_fixed(out, v);
  }
  void operator()(double v) {
    tag(Tag::real);
    append_fixed(out, v);
  }
  void operator()(std::string_view v) {
    tag(Tag::text);
    append_string(out, v);
  }
  void operator()(BlobBytes v) {
    tag(Tag::blob);
    append_string(out, v.bytes);
  }
};

Value decode_value(Decoder& in, bool& known) {
  switch (static_cast<Tag>(in.u8())) {
    case Tag::null:
      return Null{};
    case Tag::integer:
      return in.i64();
    case Tag::real:
      return in.f64();
    case Tag::text:
      return in.string();
    case Tag::blob:
      return BlobBytes{in.string()};
  }
  known = false;
  return Null{};
}

bool decode_statement(Decoder& in, Statement& statement) {
  statement.sql = in.string();
  const std::uint32_t count = in.u32();
  if (!in.ok() || count > in.remaining() / kParameterSizeMin) return false;
  statement.parameters.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    bool known = true;
    const auto name = in.string();
    const Value value = decode_value(in, known);
    if (!known || !in.ok()) return false;
    statement.parameters.push_back({.name = name, .value = value});
  }
  return true;
}

bool has_long_seed(std::string_view command) {
  return (static_cast<std::uint8_t>(command[kFlagsAt]) & kLongSeedFlag) != 0;
}

bool has_cluster(std::string_view command) {
  return (static_cast<std::uint8_t>(command[kFlagsAt]) & kClusterFlag) != 0;
}

bool decode_header(Decoder& in, Command& command) {
  const auto version = in.u8();
  const auto kind = in.u8();
  const auto flags = in.u8();
  const auto reserved = in.u8();
  command.stamp = {in.i64()};
  command.seed.low = in.u64();
  command.has_old_seed = (flags & kLongSeedFlag) == 0 && command.seed.low != 0;
  command.db_timeout = Duration(in.i64());
  if (version > 1) command.room = {.pages_max = in.u32(), .writes_max = in.u32()};
  if (!in.ok() || version == 0 || version > kVersionWithKey || reserved != 0) return false;
  if (kind < static_cast<std::uint8_t>(CommandKind::execute) ||
      kind > static_cast<std::uint8_t>(CommandKind::stage)) {
    return false;
  }
  if (command.db_timeout < Duration::zero()) return false;
  if ((flags & kClusterFlag) != 0 && (flags & kLongSeedFlag) == 0) return false;
  command.kind = static_cast<CommandKind>(kind);
  command.transaction = (flags & kTransactionFlag) != 0;
  command.no_parse = (flags & kNoParseFlag) != 0;
  command.own_commit = (flags & kOwnCommitFlag) != 0;
  command.check_vectors = (flags & kCheckVectorsFlag) != 0;
  const bool foreign_keys = (flags & kForeignKeysFlag) != 0;
  if ((flags & kSettledFlag) != 0) command.foreign_keys = foreign_keys;
  if (foreign_keys && !command.foreign_keys) return false;
  return true;
}

}  // namespace

CommandWriter::CommandWriter(CommandKind kind, bool transaction, bool no_parse,
                             Duration db_timeout) {
  CHECK(db_timeout >= Duration::zero());
  const int flags = (transaction ? kTransactionFlag : 0) | (no_parse ? kNoParseFlag : 0);
  out_.reserve(kUsualSize);
  out_.resize(kHeaderSize);
  overwrite(out_, kVersionAt, kVersion);
  overwrite(out_, kKindAt, static_cast<std::uint8_t>(kind));
  overwrite(out_, kFlagsAt, static_cast<std::uint8_t>(flags));
  overwrite(out_, kTimeoutAt, std::int64_t{db_timeout.count()});
}

void CommandWriter::key(std::string_view key) {
  CHECK(out_.size() == kHeaderSize);
  CHECK(!key.empty() && key.size() <= kKeyBytesMax);
  overwrite(out_, kVersionAt, kVersionWithKey);
  append_string(out_, key);
}

void CommandWriter::statement(std::string_view sql) {
  end_statement();
  append_string(out_, sql);
  count_at_ = out_.size();
  append_fixed(out_, std::uint32_t{0});
  parameters_ = 0;
  ++statements_;
}

void CommandWriter::parameter(std::string_view name, const Value& value) {
  CHECK(statements_ > 0);
  append_string(out_, name);
  std::visit(ValueWriter{out_}, value);
  ++parameters_;
}

std::string CommandWriter::take() {
  end_statement();
  overwrite(out_, kStatementsAt, statements_);
  // The event loop stamps the command, and must not copy a large one for that.
  out_.reserve(out_.size() + kTrailersSize);
  return std::move(out_);
}

void CommandWriter::end_statement() {
  if (statements_ > 0) overwrite(out_, count_at_, parameters_);
}

void stamp_command(std::string& command, const Stamp& stamp) {
  CHECK(command.size() >= kHeaderSize);
  if (!has_long_seed(command)) command.append(kSeedTrailerSize, '\0');
  auto flags = static_cast<std::uint8_t>(command[kFlagsAt]);
  flags &= kTransactionFlag | kNoParseFlag | kClusterFlag | kOwnCommitFlag;
  flags |= kLongSeedFlag;
  if (stamp.foreign_keys) flags |= kSettledFlag;
  if (stamp.foreign_keys.value_or(false)) flags |= kForeignKeysFlag;
  if (stamp.check_vectors) flags |= kCheckVectorsFlag;
  overwrite(command, kFlagsAt, flags);
  overwrite(command, kStampAt, stamp.now.unix_ms);
  overwrite(command, kSeedAt, stamp.seed.low);
  overwrite(command, command.size() - kSeedTrailerSize, stamp.seed.high);
  overwrite(command, kPagesAt, stamp.room.pages_max);
  overwrite(command, kWritesAt, stamp.room.writes_max);
}

std::optional<Stamp> stamp_of(std::string_view command) {
  CHECK(command.size() >= kHeaderSize);
  if (!has_long_seed(command)) return std::nullopt;
  const auto word_at = [command](std::size_t at) { return Decoder(command.substr(at)).u64(); };
  return Stamp{.now = {static_cast<std::int64_t>(word_at(kStampAt))},
               .seed = {word_at(kSeedAt), word_at(command.size() - kSeedTrailerSize)}};
}

std::string_view first_sql_of(std::string_view bytes) {
  Decoder in(bytes);
  in.bytes(kHeaderSize);
  if (!key_of(bytes).empty()) in.string();
  return in.string();
}

void set_command_kind(std::string& command, CommandKind kind) {
  CHECK(command.size() >= kHeaderSize);
  overwrite(command, kKindAt, static_cast<std::uint8_t>(kind));
}

void request_own_commit(std::string& command) {
  CHECK(command.size() >= kHeaderSize);
  command[kFlagsAt] = static_cast<char>(command[kFlagsAt] | kOwnCommitFlag);
}

Result<Command> decode_command(std::string_view bytes) {
  Decoder in(bytes);
  Command command;
  if (!decode_header(in, command)) return fail(Errc::corrupt, "command: bad header");
  const std::uint32_t count = in.u32();
  if (in.ok() && bytes.front() == static_cast<char>(kVersionWithKey)) {
    command.key = in.string();
    if (command.key.empty() || command.key.size() > kKeyBytesMax)
      return fail(Errc::corrupt, "command: bad key");
  }
  if (!in.ok() || count > in.remaining() / kStatementSizeMin) {
    return fail(Errc::corrupt, "command: more statements than bytes");
  }
  command.statements.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    if (!decode_statement(in, command.statements.emplace_back())) {
      return fail(Errc::corrupt, "command: bad statement");
    }
  }
  if (has_cluster(bytes)) in.bytes(kClusterTrailerSize);
  if (has_long_seed(bytes)) command.seed.high = in.u64();
  if (!in.complete()) return fail(Errc::corrupt, "command: trailing bytes");
  return command;
}

bool is_of_kind(std::string_view bytes, CommandKind kind) {
  return bytes.size() > kKindAt && bytes[kKindAt] == static_cast<char>(kind);
}

std::string_view key_of(std::string_view bytes) {
  if (bytes.size() < kHeaderSize || !has_key(bytes)) return {};
  return Decoder(bytes.substr(kHeaderSize)).string();
}

bool has_key(std::string_view command) {
  CHECK(command.size() >= kHeaderSize);
  return command[kVersionAt] == static_cast<char>(kVersionWithKey);
}

std::uint64_t digest_of(std::string_view command) {
  const bool is_known = has_key(command);
  std::string_view asked = command.substr(kHeaderSize);
  if (has_long_seed(command)) asked.remove_suffix(kSeedTrailerSize);
  if (has_cluster(command)) asked.remove_suffix(kClusterTrailerSize);
  if (is_known) {
    Decoder in(asked);
    asked.remove_prefix(sizeof(std::uint32_t) + in.string().size());
  }
  const auto kind = static_cast<std::uint8_t>(command[kKindAt]);
  const auto flags = static_cast<std::uint8_t>(command[kFlagsAt]);
  return hash64(asked, (kind << 8) | (flags & (kTransactionFlag | kNoParseFlag)));
}

}  // namespace lockstep::wire
