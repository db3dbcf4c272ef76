#include "storage/meta/manifest.h"

#include <bit>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "raft/membership.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/slots.h"

namespace lockstep::storage {
namespace {

// Payload (version 4): empty, or u64 index, u64 term, u8 page size (its exponent of two), u32 salt
// 1, u32 salt 2, u32 frames, u32 sums stamp, i64 last insert id, i64 rows affected, string image
// membership, u8 flags, u64 page sum. Version 3 had another kind of
// page sum, which is dropped when it is read. Version 2 had u64 frames and no stamp; version 1,
// too, and u32 page bytes and, from the flags on, bool installing, u8 sums file.
constexpr Slots::Kind kManifestKind{.magic = "LockMani", .version = 4};
constexpr std::uint8_t kInstalling = 1;
constexpr std::uint8_t kSumsFile = 2;
constexpr std::uint8_t kPageSumKnown = 4;
constexpr std::uint8_t kCondemned = 8;

// All of the payload but the membership itself.
constexpr std::size_t kFixedBytes = 62;
static_assert(kFixedBytes + kImageMembershipMax == kSlotPayloadMax);

std::string encode(const DurableState& state) {
  Encoder out;
  out.u64(state.index.value);
  out.u64(state.term.value);
  out.u8(static_cast<std::uint8_t>(std::countr_zero(state.page_bytes)));
  out.u32(state.wal_salt1);
  out.u32(state.wal_salt2);
  out.u32(static_cast<std::uint32_t>(state.wal_frames));
  out.u32(state.sums_stamp);
  out.i64(state.last_insert_id);
  out.i64(state.rows_affected);
  out.string(state.image_membership);
  out.u8(static_cast<std::uint8_t>(
      (state.installing ? kInstalling : 0) | (state.sums_file == 1 ? kSumsFile : 0) |
      (state.page_sum ? kPageSumKnown : 0) | (state.condemned ? kCondemned : 0)));
  out.u64(state.page_sum.value_or(0));
  return out.take();
}

Result<DurableState> decode_manifest(std::string_view bytes, std::uint32_t version) {
  Decoder in(bytes);
  DurableState state;
  state.index.value = in.u64();
  state.term.value = in.u64();
  const std::uint8_t exponent = version == 1 ? 0 : in.u8();
  state.page_bytes = version == 1 ? in.u32() : 1u << (exponent & 31u);
  state.wal_salt1 = in.u32();
  state.wal_salt2 = in.u32();
  state.wal_frames = version < 3 ? in.u64() : in.u32();
  state.sums_stamp = version < 3 ? 0 : in.u32();
  state.last_insert_id = in.i64();
  state.rows_affected = in.i64();
  state.image_membership = in.string();
  bool possible = exponent < 32 && state.wal_frames <= UINT32_MAX;
  if (version == 1) {
    state.installing = in.boolean();
    state.sums_file = in.u8();
    possible = possible && state.sums_file <= 1;
  } else {
    const std::uint8_t flags = in.u8();
    const std::uint64_t page_sum = in.u64();
    possible = possible && flags <= (kInstalling | kSumsFile | kPageSumKnown | kCondemned);
    state.installing = (flags & kInstalling) != 0;
    state.sums_file = (flags & kSumsFile) != 0 ? 1 : 0;
    state.condemned = (flags & kCondemned) != 0;
    if ((flags & kPageSumKnown) != 0) state.page_sum = page_sum;
    possible = possible && (state.page_sum || page_sum == 0);
    if (version < 4) state.page_sum.reset();
  }
  if (!in.complete() || !possible) return fail(Errc::corrupt, "manifest: malformed state");
  return state;
}

Result<std::optional<DurableState>> state_in(const Slots& slots) {
  if (slots.payload().empty()) return std::nullopt;
  return decode_manifest(slots.payload(), slots.version());
}

}  // namespace

struct Manifest::State {
  Slots slots;
  std::optional<DurableState> current;
};

Manifest::Manifest(std::unique_ptr<State> state) : state_(std::move(state)) {}
Manifest::~Manifest() = default;

Result<std::unique_ptr<Manifest>> Manifest::open(env::Disk& disk) {
  TRY_ASSIGN(auto manifest, open_unsettled(disk));
  TRY(manifest->settle(disk));
  return manifest;
}

Status Manifest::settle(env::Disk& disk) {
  Slots& slots = state_->slots;
  if (slots.version() < kManifestKind.version)
    TRY(slots.store(current() ? encode(*current()) : ""));
  return slots.settle(disk);
}

Result<std::unique_ptr<Manifest>> Manifest::open_unsettled(env::Disk& disk) {
  TRY_ASSIGN(Slots slots, Slots::open(disk, std::string(kManifestName), kManifestKind, {}));
  TRY_ASSIGN(const auto current, state_in(slots));
  return std::unique_ptr<Manifest>(
      new Manifest(std::make_unique<State>(State{std::move(slots), current})));
}

Result<std::optional<DurableState>> look_at_manifest(env::Disk& disk) {
  TRY_ASSIGN(const Slots slots, Slots::look(disk, std::string(kManifestName), kManifestKind));
  return state_in(slots);
}

bool is_ownerless(const DurableState& state) {
  return state.image_membership == raft::encode(raft::Membership{});
}

Status replace_manifest(env::Disk& disk, const DurableState& state) {
  return Slots::replace(disk, std::string(kManifestName), kManifestKind, encode(state));
}

const std::optional<DurableState>& Manifest::current() const {
  return state_->current;
}

Result<bool> Manifest::mend() {
  return state_->slots.mend();
}

Status Manifest::store(const DurableState& state) {
  CHECK(state.sums_file <= 1);
  CHECK(state.wal_frames <= UINT32_MAX);  // as SQLite counts them
  CHECK(std::has_single_bit(state.page_bytes));
  TRY(state_->slots.store(encode(state)));
  state_->current = state;
  return {};
}

}  // namespace lockstep::storage
