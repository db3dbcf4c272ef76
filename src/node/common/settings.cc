#include "node/common/settings.h"

#include <fmt/format.h>

#include "base/codec.h"

namespace lockstep::node {
namespace {

constexpr std::uint8_t kVersion = 1;

}  // namespace

std::string encode(const ClusterSettings& settings) {
  Encoder out;
  out.u8(kVersion);
  out.u64(settings.fingerprint);
  out.boolean(settings.foreign_keys);
  return out.take();
}

std::optional<ClusterSettings> settings_of(const raft::Membership& membership) {
  Decoder in(membership.settings);
  const std::uint8_t version = in.u8();
  ClusterSettings settings;
  settings.fingerprint = in.u64();
  settings.foreign_keys = in.boolean();
  if (!in.ok() || version < kVersion) return std::nullopt;
  return settings;
}

std::string fingerprint_text(std::uint64_t fingerprint) {
  return fmt::format("{:016x}", fingerprint);
}

}  // namespace lockstep::node
