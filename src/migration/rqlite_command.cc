#include "migration/rqlite_command.h"

#include <algorithm>
#include <bit>

#include "base/check.h"
#include "migration/protobuf.h"
#include "wire/command.h"

namespace lockstep::migration {
namespace {

// Of a command's statements and values. No request to rqlite has come near it.
constexpr std::uint64_t kCommandBytesMax = 1u << 30;

std::unexpected<Error> malformed(const char* what) {
  return fail(Errc::corrupt, std::string("malformed ") + what);
}

struct Parameter {
  std::string_view name;
  wire::Value value;  // nothing: null
};

Result<Parameter> decode_parameter(std::string_view message) {
  Parameter parameter;
  ProtobufReader in(message);
  while (in.next()) {
    switch (in.field()) {
      case 1:
        parameter.value = in.zigzag();
        break;
      case 2:
        parameter.value = std::bit_cast<double>(in.number());
        break;
      case 3:
        parameter.value = std::int64_t{in.number() != 0};
        break;
      case 4:
        parameter.value = wire::BlobBytes{in.bytes()};
        break;
      case 5:
        parameter.value = in.bytes();
        break;
      case 6:
        parameter.name = in.bytes();
        break;
      default:
        break;
    }
  }
  if (!in.ok()) return malformed("parameter");
  return parameter;
}

// Whether anything but blanks follows on a semicolon: in a literal, too, where it is none.
bool may_have_several(std::string_view sql) {
  const std::size_t semicolon = sql.find(';');
  return semicolon != std::string_view::npos &&
         sql.find_first_not_of("; \t\r\n", semicolon) != std::string_view::npos;
}

bool speaks_of_foreign_keys(std::string_view sql) {
  constexpr std::string_view kName = "foreign_keys";
  const auto is_same = [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a + 32 : a) == b; };
  return std::ranges::search(sql, kName, is_same).size() > 0;
}

// The SQL comes before its parameters, wherever it stands in the message.
Status add_statement(std::string_view message, wire::CommandWriter& out, Translated& translated) {
  std::string_view sql;
  bool returns_rows = false;
  ProtobufReader in(message);
  while (in.next()) {
    if (in.field() == 1) sql = in.bytes();
    if (in.field() == 3) returns_rows = in.number() != 0;
  }
  if (!in.ok()) return malformed("statement");
  if (returns_rows && may_have_several(sql)) translated.ambiguous = true;
  if (speaks_of_foreign_keys(sql)) translated.sets_foreign_keys = true;
  out.statement(sql);
  ProtobufReader again(message);
  while (again.next()) {
    if (again.field() != 2) continue;
    TRY_ASSIGN(const Parameter parameter, decode_parameter(again.bytes()));
    out.parameter(parameter.name, parameter.value);
  }
  return {};
}

// The message in field 1, which both kinds of commands with statements have.
Result<std::string_view> request_in(std::string_view body) {
  std::string_view request;
  ProtobufReader in(body);
  while (in.next())
    if (in.field() == 1) request = in.bytes();
  if (!in.ok()) return malformed("request");
  return request;
}

}  // namespace

Result<RqliteCommand> decode_command(std::string_view data) {
  RqliteCommand command;
  std::uint64_t kind = 0;
  ProtobufReader in(data);
  while (in.next()) {
    if (in.field() == 1) kind = in.number();
    if (in.field() == 2) command.body = in.bytes();
    if (in.field() == 3) command.compressed = in.number() != 0;
  }
  if (!in.ok()) return malformed("command");
  command.kind = static_cast<RqliteCommand::Kind>(kind);
  return command;
}

Result<Translated> translate(const RqliteCommand& command) {
  using Kind = RqliteCommand::Kind;
  CHECK(command.kind == Kind::execute || command.kind == Kind::execute_query);
  std::string inflated;
  if (command.compressed) {
    TRY_ASSIGN(inflated, inflate(command.body, kCommandBytesMax));
  }
  TRY_ASSIGN(const std::string_view request,
             request_in(command.compressed ? inflated : command.body));
  Translated translated;
  ProtobufReader in(request);
  while (in.next()) {
    if (in.field() == 1) translated.transaction = in.number() != 0;
    if (in.field() == 3) translated.has_timeout = in.number() != 0;
  }
  if (!in.ok()) return malformed("request");
  // Nobody waits for rows, and reads among writes change nothing.
  wire::CommandWriter out(wire::CommandKind::execute, translated.transaction, true, {});
  ProtobufReader again(request);
  while (again.next())
    if (again.field() == 2) TRY(add_statement(again.bytes(), out, translated));
  translated.command = out.take();
  return translated;
}

Result<Chunk> decode_chunk(const RqliteCommand& command) {
  if (command.kind == RqliteCommand::Kind::load)
    return Chunk{.stream = {}, .number = 1, .last = true, .data = command.body, .is_message = true};
  CHECK(command.kind == RqliteCommand::Kind::load_chunk);
  Chunk chunk;
  ProtobufReader in(command.body);
  while (in.next()) {
    if (in.field() == 1) chunk.stream = in.bytes();
    if (in.field() == 2) chunk.number = static_cast<std::int64_t>(in.number());
    if (in.field() == 3) chunk.last = in.number() != 0;
    if (in.field() == 4) chunk.data = in.bytes();
    if (in.field() == 5) chunk.aborted = in.number() != 0;
  }
  if (!in.ok()) return malformed("file to load");
  return chunk;
}

Status unpack_chunk(const Chunk& chunk, const Inflater::Put& put) {
  if (chunk.data.empty()) return {};
  // Before the file stand the field's tag and its length, whose last byte has no high bit.
  constexpr char kFileTag = 1 << 3 | 2;
  enum class At { tag, length, file } at = chunk.is_message ? At::tag : At::file;
  Inflater inflater;
  TRY(inflater.add(chunk.data, [&](std::string_view piece) -> Status {
    for (; at != At::file && !piece.empty(); piece.remove_prefix(1)) {
      if (at == At::tag && piece.front() != kFileTag) return malformed("file to load");
      at = at == At::tag || (piece.front() & 0x80) != 0 ? At::length : At::file;
    }
    return piece.empty() ? Status() : put(piece);
  }));
  return inflater.finish();
}

}  // namespace lockstep::migration
