// unpack_snapshot() and members_in() of snapshots.h: what stands in a snapshot's files.
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>

#include <array>
#include <utility>

#include "base/codec.h"
#include "migration/checksums.h"
#include "migration/inflate.h"
#include "migration/snapshots.h"
#include "sql/checksum/wal_fold.h"
#include "sql/checksum/wal_format.h"
#include "sql/util/big_endian.h"

namespace lockstep::migration {
namespace {

constexpr std::size_t kUnpackBytes = 1u << 20;
constexpr std::size_t kMetaBytesMax = 1u << 20;
constexpr std::uint64_t kIsCompressed = ~std::uint64_t{0};

std::unexpected<Error> damaged(const std::string& path, const std::string& what) {
  return fail(Errc::corrupt, path + " is damaged: " + what);
}

// Gives `take` the file from `offset` on, piece by piece.
template <class Take>
Status read_through(env::File& file, std::uint64_t offset, const Take& take) {
  std::string piece(kUnpackBytes, '\0');
  for (;;) {
    TRY_ASSIGN(const std::size_t got, file.read(offset, std::span<char>(piece)));
    if (got == 0) return {};
    TRY(take(std::string_view(piece).substr(0, got)));
    offset += got;
  }
}

// Nothing: it is not there, or says nothing.
boost::json::value read_json(Source& source, const std::string& path) {
  const auto file = source.open(path);
  if (!file) return {};
  std::string text(kMetaBytesMax, '\0');
  const auto got = (*file)->read(0, std::span<char>(text));
  if (!got) return {};
  text.resize(*got);
  boost::system::error_code error;
  boost::json::value value = boost::json::parse(text, error);
  return error ? boost::json::value() : value;
}

// Empty: there is none.
std::string text_at(const boost::json::value& value, std::string_view name) {
  const auto* object = value.if_object();
  const auto* member = object == nullptr ? nullptr : object->if_contains(name);
  const auto* text = member == nullptr ? nullptr : member->if_string();
  return text == nullptr ? "" : std::string(*text);
}

std::string hex(std::uint32_t word) {
  std::string text(8, '0');
  for (std::size_t i = 0; i < 8; ++i) text[i] = "0123456789abcdef"[(word >> (28 - 4 * i)) & 15];
  return text;
}

// Base64 of the eight bytes, the highest first.
std::string base64(std::uint64_t word) {
  constexpr char kLetters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string text;
  for (int shift = 58; shift >= 4; shift -= 6) text += kLetters[(word >> shift) & 63];
  text += kLetters[(word & 15) << 2];
  return text + '=';
}

// Each file of version 10 has its checksum beside it; a newer one may say that it has none.
Status check_sum_beside(Source& source, const std::string& path, std::uint32_t found) {
  const boost::json::value said = read_json(source, path + ".crc32");
  if (text_at(said, "type") != "castagnoli") return {};
  if (text_at(said, "crc") == hex(found)) return {};
  return damaged(path, "checksum mismatch");
}

Status copy_plain(Source& source, const Snapshot& snapshot, env::File& from, env::File& into) {
  Crc32c sum;
  std::uint64_t at = 0;
  const auto copy = [&](std::string_view piece) -> Status {
    if (snapshot.has_sums) sum.add(piece);
    const Status written = into.write(at, piece);
    at += piece.size();
    return written;
  };
  TRY(read_through(from, 0, copy));
  return snapshot.has_sums ? check_sum_beside(source, snapshot.main, sum.value()) : Status();
}

Status check_state(Source& source, const Snapshot& snapshot, env::File& from) {
  Crc64 sum;
  TRY(read_through(from, 0, [&](std::string_view piece) -> Status {
    sum.add(piece);
    return {};
  }));
  const std::string said = text_at(read_json(source, snapshot.folder + "/meta.json"), "CRC");
  if (said.empty() || said == base64(sum.value())) return {};
  return damaged(snapshot.main, "checksum mismatch");
}

// Of version 7. A database in which nothing was written yet has no bytes.
Status copy_state(Source& source, const Snapshot& snapshot, env::File& from, env::File& into) {
  TRY(check_state(source, snapshot, from));
  std::string header(16, '\0');
  TRY_ASSIGN(const std::size_t got, from.read(0, std::span<char>(header)));
  if (got < 8) return damaged(snapshot.main, "it is too short");
  const std::uint64_t first = Decoder(header).u64();
  std::uint64_t at = 0;
  const auto put = [&](std::string_view piece) -> Status {
    TRY(into.write(at, piece));
    at += piece.size();
    return {};
  };
  if (first != kIsCompressed) return read_through(from, 8, put);
  if (got < 16) return damaged(snapshot.main, "it is too short");
  if (Decoder(std::string_view(header).substr(8)).u64() == 0) return {};
  Inflater inflater;
  TRY(read_through(from, 16, [&](std::string_view piece) { return inflater.add(piece, put); }));
  return inflater.finish();
}

// rqlite writes each anew, out of whole transactions alone. So unlike in SQLite's own, what follows
// the last one that is whole is damage, and had rows.
Status add_wal(Source& source, const Snapshot& snapshot, const std::string& path, env::File& into) {
  TRY_ASSIGN(const auto wal, source.open(path));
  if (snapshot.has_sums) {
    Crc32c sum;
    TRY(read_through(*wal, 0, [&](std::string_view piece) -> Status {
      sum.add(piece);
      return {};
    }));
    TRY(check_sum_beside(source, path, sum.value()));
  }
  TRY_ASSIGN(const std::uint64_t frames, sql::fold_wal(into, *wal));
  TRY_ASSIGN(const std::uint64_t bytes, wal->size());
  if (bytes == 0) return {};
  if (frames == 0) return damaged(path, "it holds no transaction");
  std::string page_bytes(4, '\0');
  TRY(env::read_exactly(*wal, 8, page_bytes));
  if (bytes == sql::wal_bytes(frames, sql::big32(page_bytes.data()))) return {};
  return damaged(path, "it has an incomplete transaction after frame " + std::to_string(frames));
}

}  // namespace

Status unpack_snapshot(Source& source, const Snapshot& snapshot, env::File& into) {
  auto from = source.open(snapshot.main);
  if (!from && from.error().code == Errc::not_found) return damaged(snapshot.main, "it is missing");
  if (!from) return std::unexpected(std::move(from).error());
  const bool is_state = snapshot.form == Snapshot::Form::state;
  TRY((is_state ? copy_state : copy_plain)(source, snapshot, **from, into));
  for (const std::string& wal : snapshot.wals) TRY(add_wal(source, snapshot, wal, into));
  return {};
}

std::vector<std::string> members_in(Source& source, const Snapshot& snapshot) {
  std::vector<std::string> ids;
  const boost::json::value meta = read_json(source, snapshot.folder + "/meta.json");
  const auto* object = meta.if_object();
  const auto* configuration = object == nullptr ? nullptr : object->if_contains("Configuration");
  object = configuration == nullptr ? nullptr : configuration->if_object();
  const auto* servers = object == nullptr ? nullptr : object->if_contains("Servers");
  const auto* list = servers == nullptr ? nullptr : servers->if_array();
  if (list == nullptr) return ids;
  for (const boost::json::value& server : *list) ids.push_back(text_at(server, "ID"));
  return ids;
}

}  // namespace lockstep::migration
