#include "node/archive/objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "wire/compression.h"

namespace lockstep::node {
namespace {

constexpr std::string_view kMagic = "LSARCHIV";
constexpr std::uint32_t kVersion = 1;
constexpr std::size_t kChecksumEnd = 20;
// The archiver's objects have at most 4 MiB, plus one entry of at most 32 MiB.
constexpr std::uint32_t kBodyBytesMax = 64U << 20U;
constexpr std::size_t kHistoryLength = 41;
constexpr std::array<std::string_view, 4> kKindNames{"base", "part", "log", "start"};

// Consumes a hyphen and a number. The caller finds errors by printing the name again.
std::uint64_t take_number(std::string_view& text, int radix) {
  std::uint64_t value = 0;
  if (text.empty()) return value;
  const char* end = std::from_chars(text.data() + 1, text.data() + text.size(), value, radix).ptr;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return value;
}

std::unexpected<Error> corrupt_object(std::string_view name, std::string_view why) {
  return fail(Errc::corrupt, fmt::format("the archive object {} is corrupt: {}", name, why));
}

}  // namespace

std::string to_string(const ObjectName& name) {
  return fmt::format("{}/{}-{:012}-{:012}-{}-{}-{:016x}", name.history,
                     kKindNames[static_cast<std::size_t>(name.kind)], name.first.value,
                     name.last.value, name.part, static_cast<std::uint64_t>(name.time.unix_ms),
                     name.writer);
}

std::string name_prefix(std::string_view history, ObjectKind kind) {
  return fmt::format("{}/{}-", history, kKindNames[static_cast<std::size_t>(kind)]);
}

std::optional<ObjectName> parse_object_name(std::string_view text) {
  if (text.find_first_not_of("0123456789abcdef-") != kHistoryLength) return std::nullopt;
  std::string_view rest = text.substr(kHistoryLength + 1);
  const auto* kind = std::ranges::find(kKindNames, rest.substr(0, rest.find('-')));
  if (kind == kKindNames.end()) return std::nullopt;
  rest.remove_prefix(kind->size());
  ObjectName name;
  name.history = text.substr(0, kHistoryLength);
  name.kind = static_cast<ObjectKind>(kind - kKindNames.begin());
  name.first.value = take_number(rest, 10);
  name.last.value = take_number(rest, 10);
  name.part = take_number(rest, 10);
  name.time.unix_ms = static_cast<std::int64_t>(take_number(rest, 10));
  name.writer = take_number(rest, 16);
  if (to_string(name) != text || name.first > name.last) return std::nullopt;
  return name;
}

std::uint64_t log_part(std::uint64_t slack, std::optional<bool> foreign_keys) {
  if (!foreign_keys) return 4 * slack;
  return (4 * slack) + (*foreign_keys ? 2 : 1);
}

std::uint64_t slack_ms(const ObjectName& name) {
  return name.part / 4;
}

std::optional<bool> foreign_keys_of(const ObjectName& name) {
  const std::uint64_t code = name.part % 4;
  return code == 1 || code == 2 ? std::optional(code == 2) : std::nullopt;
}

bool ArchivedState::admits(const wire::PageEntryHeader& header) const {
  return !header.begins || header.from_scratch || header.hash_before == page_sum;
}

void ArchivedState::advance(const wire::PageEntryHeader& header) {
  if (!header.commits) return;
  page_sum = header.hash_after;
  pages = header.pages;
  last_insert_id = header.last_insert_id;
  rows_affected = header.rows_affected;
}

std::uint64_t ArchivedState::hash() const {
  RunningHash all;
  all.add(page_sum);
  all.add(static_cast<std::uint64_t>(last_insert_id));
  all.add(static_cast<std::uint64_t>(rows_affected));
  return all.value();
}

std::string encode_object(std::string_view name, std::string_view body) {
  Encoder header;
  header.bytes(kMagic);
  header.u32(kVersion);
  header.u64(0);
  header.u32(static_cast<std::uint32_t>(body.size()));
  // The compressed body has spare capacity, so the header is added without a second copy.
  std::string object = wire::compress(body);
  object.insert(0, header.view());
  Encoder checksum;
  checksum.u64(hash64(std::string_view(object).substr(kChecksumEnd), hash64(name)));
  object.replace(kChecksumEnd - checksum.view().size(), checksum.view().size(), checksum.view());
  return object;
}

Result<std::string> decode_object(std::string_view name, std::string_view bytes) {
  Decoder in(bytes);
  const std::string_view magic = in.bytes(kMagic.size());
  const std::uint32_t version = in.u32();
  const std::uint64_t checksum = in.u64();
  const std::uint32_t size = in.u32();
  if (!in.ok() || magic != kMagic) return corrupt_object(name, "its header is missing");
  if (version != kVersion)
    return fail(Errc::invalid,
                fmt::format("the archive object {} has format version {}, and this program reads "
                            "version {}: use the release that wrote it",
                            name, version, kVersion));
  if (checksum != hash64(bytes.substr(kChecksumEnd), hash64(name)) || size > kBodyBytesMax)
    return corrupt_object(name, "its checksum does not match");
  auto body = wire::decompress(in.bytes(in.remaining()), size);
  if (!body) return corrupt_object(name, body.error().text);
  return body;
}

std::string encode_archived_log(const ArchivedLog& log) {
  constexpr std::size_t kStateBytes = 36;
  constexpr std::size_t kEntryHeaderBytes = 20;
  std::size_t bytes = kStateBytes;
  for (const ArchivedEntry& entry : log.entries)
    bytes += kEntryHeaderBytes + entry.pages.view().size();
  Encoder out;
  out.reserve(bytes);
  out.u64(log.state.term.value);
  out.u64(log.state.page_sum);
  out.u32(log.state.pages);
  out.i64(log.state.last_insert_id);
  out.i64(log.state.rows_affected);
  for (const ArchivedEntry& entry : log.entries) {
    out.u64(entry.term.value);
    out.i64(entry.time.unix_ms);
    out.string(entry.pages.view());
  }
  return out.take();
}

Result<ArchivedLog> decode_archived_log(const ObjectName& name, std::string body) {
  const Blob whole(std::move(body));
  Decoder in(whole);
  ArchivedLog log;
  log.state = {.term = {in.u64()},
               .page_sum = in.u64(),
               .pages = in.u32(),
               .last_insert_id = in.i64(),
               .rows_affected = in.i64()};
  while (in.ok() && !in.at_end())
    log.entries.push_back({.term = {in.u64()}, .time = {in.i64()}, .pages = in.blob()});
  const auto slack = static_cast<std::int64_t>(slack_ms(name));
  for (ArchivedEntry& entry : log.entries)
    entry.earliest = {entry.time.unix_ms > slack ? entry.time.unix_ms - slack
                                                 : std::min<std::int64_t>(entry.time.unix_ms, 0)};
  const std::uint64_t count = name.kind == ObjectKind::log ? name.last - name.first + 1 : 0;
  if (!in.ok() || log.entries.size() != count)
    return corrupt_object(to_string(name), "it does not hold the entries that its name states");
  return log;
}

}  // namespace lockstep::node
