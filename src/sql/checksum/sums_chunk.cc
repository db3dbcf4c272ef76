#include "sql/checksum/sums_chunk.h"

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"

namespace lockstep::sql {
namespace {

constexpr std::string_view kSumsMagic = "LkPs";
constexpr std::uint32_t kSumsVersion = 1;
static_assert(16 + 8 * kSumsPerChunk == kSumsChunkBytes);

// The first chunk is written at every checkpoint, the others when they change.
std::uint64_t seed_of(std::uint64_t number, std::uint32_t stamp) {
  return number == 0 ? std::uint64_t{stamp} << 32 : number;
}

}  // namespace

void encode_sums_chunk(std::uint64_t number, const SumsChunk& sums, std::string& out,
                       std::uint32_t stamp) {
  Encoder body;
  body.bytes(kSumsMagic);
  body.u32(kSumsVersion);
  for (const std::uint64_t sum : sums) body.u64(sum);
  Encoder checksum;
  checksum.u64(hash64(body.view(), seed_of(number, stamp)));
  out.append(checksum.view());
  out.append(body.view());
}

Result<SumsChunk> decode_sums_chunk(std::uint64_t number, std::string_view bytes,
                                    std::uint32_t stamp) {
  CHECK(bytes.size() == kSumsChunkBytes);
  const std::string what = "chunk " + std::to_string(number) + " of the page checksums ";
  Decoder in(bytes);
  const std::uint64_t checksum = in.u64();
  const bool intact = checksum == hash64(bytes.substr(8), seed_of(number, stamp));
  const bool has_magic = in.bytes(kSumsMagic.size()) == kSumsMagic;
  if (!intact && has_magic && number == 0)
    return fail(Errc::corrupt,
                what +
                    "is corrupt, or does not match the file \"manifest\", as when files come from "
                    "different backups or data directories. Restore a matching set of files");
  if (!intact || !has_magic) return fail(Errc::corrupt, what + "is corrupt");
  if (in.u32() != kSumsVersion) return fail(Errc::invalid, what + "was written by a newer version");
  SumsChunk sums;
  for (std::uint64_t& sum : sums) sum = in.u64();
  CHECK(in.complete());
  return sums;
}

}  // namespace lockstep::sql
