#include "sql/backup/origin.h"

#include <algorithm>
#include <cstdint>

#include "base/check.h"
#include "base/hash.h"
#include "sql/util/file_header.h"

namespace lockstep::sql {
namespace {

constexpr std::size_t kOriginAt = 72;
constexpr std::size_t kOriginFlagsAt = 88;
constexpr std::size_t kOriginCheckAt = 89;
constexpr std::size_t kOriginEnd = 92;

constexpr unsigned kOriginVersion = 0x10;
constexpr unsigned kOriginVersionMask = 0xf0;
constexpr unsigned kKnowsForeignKeys = 1;
constexpr unsigned kEnforcesForeignKeys = 2;
constexpr unsigned kKeepsAutoincrement = 4;

void put_big_endian(std::span<char> field, std::uint64_t value) {
  for (std::size_t i = field.size(); i-- > 0; value >>= 8U) field[i] = static_cast<char>(value);
}

std::uint64_t get_big_endian(std::string_view field) {
  std::uint64_t value = 0;
  for (const char byte : field) value = value << 8U | static_cast<unsigned char>(byte);
  return value;
}

std::uint64_t origin_check(const char* header) {
  return hash64(std::string_view(header + kOriginAt, kOriginCheckAt - kOriginAt)) & 0xff'ffffU;
}

}  // namespace

void write_origin(std::span<char> header, const Origin& origin) {
  CHECK(header.size() >= kHeaderBytes);
  unsigned flags = kOriginVersion;
  if (origin.foreign_keys) flags |= kKnowsForeignKeys;
  if (origin.foreign_keys.value_or(false)) flags |= kEnforcesForeignKeys;
  if (origin.keeps_autoincrement) flags |= kKeepsAutoincrement;
  put_big_endian(header.subspan(kOriginAt, 8), origin.cluster.high);
  put_big_endian(header.subspan(kOriginAt + 8, 8), origin.cluster.low);
  header[kOriginFlagsAt] = static_cast<char>(flags);
  put_big_endian(header.subspan(kOriginCheckAt, kOriginEnd - kOriginCheckAt),
                 origin_check(header.data()));
}

void clear_origin(std::span<char> header) {
  CHECK(header.size() >= kHeaderBytes);
  std::ranges::fill(header.subspan(kOriginAt, kOriginEnd - kOriginAt), '\0');
}

std::optional<Origin> read_origin(std::string_view header) {
  if (header.size() < kHeaderBytes || !header.starts_with(kMagic)) return std::nullopt;
  const unsigned flags = static_cast<unsigned char>(header[kOriginFlagsAt]);
  const auto check = get_big_endian(header.substr(kOriginCheckAt, kOriginEnd - kOriginCheckAt));
  if ((flags & kOriginVersionMask) != kOriginVersion || check != origin_check(header.data()))
    return std::nullopt;
  Origin origin{.cluster = {.high = get_big_endian(header.substr(kOriginAt, 8)),
                            .low = get_big_endian(header.substr(kOriginAt + 8, 8))}};
  if ((flags & kKnowsForeignKeys) != 0) origin.foreign_keys = (flags & kEnforcesForeignKeys) != 0;
  origin.keeps_autoincrement = (flags & kKeepsAutoincrement) != 0;
  return origin;
}

}  // namespace lockstep::sql
