#include "node/common/settings.h"

#include <fmt/format.h>

#include <cstdint>

#include "base/codec.h"

namespace lockstep::node {
namespace {

constexpr std::uint8_t kFormatWithVersion = 2;
constexpr std::uint8_t kFormatWithRestore = 3;
constexpr std::uint8_t kFormatWithStreams = 4;

}  // namespace

std::string encode(const ClusterSettings& settings) {
  Encoder out;
  std::uint8_t format = settings.restore_failed ? kFormatWithRestore : kFormatWithVersion;
  if (settings.concurrent_transactions || settings.stream_foreign_keys) format = kFormatWithStreams;
  out.u8(format);
  out.u64(0);
  out.boolean(settings.foreign_keys);
  out.u32(settings.version);
  if (format >= kFormatWithRestore) out.boolean(settings.restore_failed);
  if (format >= kFormatWithStreams) {
    out.boolean(settings.concurrent_transactions);
    out.boolean(settings.stream_foreign_keys);
  }
  return out.take();
}

std::optional<ClusterSettings> settings_of(const raft::Membership& membership) {
  Decoder in(membership.settings);
  const std::uint8_t format = in.u8();
  in.u64();
  ClusterSettings settings;
  settings.foreign_keys = in.boolean();
  if (format >= kFormatWithVersion) settings.version = in.u32();
  if (format >= kFormatWithRestore) settings.restore_failed = in.boolean();
  if (format >= kFormatWithStreams) {
    settings.concurrent_transactions = in.boolean();
    settings.stream_foreign_keys = in.boolean();
  }
  if (!in.ok() || format == 0 || settings.version < wire::kFirstVersion) return std::nullopt;
  return settings;
}

wire::ClusterVersion version_of(const raft::Membership& membership) {
  return settings_of(membership).value_or(ClusterSettings{}).version;
}

Status check_stored_version(const raft::Membership& stored, wire::VersionRange supported) {
  const wire::ClusterVersion version = version_of(stored);
  if (stored.members.empty() || supported.contains(version)) return {};
  return fail(
      Errc::invalid,
      fmt::format("the data directory is at cluster version {}, but this binary supports "
                  "only {}. Nothing was changed. Start a release that supports version {}{}",
                  version, describe(supported), version,
                  version < supported.min ? " and raise the cluster version first (POST /settings)"
                                          : ": the cluster version cannot be lowered"));
}

}  // namespace lockstep::node
