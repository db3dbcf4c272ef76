#include "node/common/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "base/codec.h"

namespace lockstep::node {
namespace {

constexpr std::uint8_t kFormatWithVersion = 2;
constexpr std::uint8_t kFormatWithRestore = 3;
constexpr std::uint8_t kFormatWithStreams = 4;
constexpr std::uint8_t kFormatWithLeaders = 5;
constexpr std::uint8_t kFormatWithBackup = 6;
constexpr std::uint8_t kFormatWithVectors = 7;

// Reads only the fields that the format `newest` has.
std::optional<ClusterSettings> decode_settings(const raft::Membership& membership,
                                               std::uint8_t newest) {
  Decoder in(membership.settings);
  const std::uint8_t format = std::min(in.u8(), newest);
  in.u64();
  ClusterSettings settings;
  settings.foreign_keys = in.boolean();
  if (format >= kFormatWithVersion) settings.version = in.u32();
  if (format >= kFormatWithRestore) settings.restore_failed = in.boolean();
  if (format >= kFormatWithStreams) {
    settings.concurrent_transactions = in.boolean();
    settings.stream_foreign_keys = in.boolean();
  }
  if (format >= kFormatWithLeaders) {
    settings.preferred_leaders.resize(in.u8());
    for (NodeId& id : settings.preferred_leaders) id.value = in.string();
  }
  if (format >= kFormatWithBackup) settings.last_backup = in.u64();
  if (format >= kFormatWithVectors) settings.check_vectors = in.boolean();
  if (!in.ok() || format == 0 || settings.version < wire::kFirstVersion) return std::nullopt;
  return settings;
}

}  // namespace

std::string encode(const ClusterSettings& settings) {
  Encoder out;
  std::uint8_t format = settings.restore_failed ? kFormatWithRestore : kFormatWithVersion;
  if (settings.concurrent_transactions || settings.stream_foreign_keys) format = kFormatWithStreams;
  if (!settings.preferred_leaders.empty()) format = kFormatWithLeaders;
  if (settings.last_backup != 0) format = kFormatWithBackup;
  if (settings.check_vectors) format = kFormatWithVectors;
  out.u8(format);
  out.u64(0);
  out.boolean(settings.foreign_keys);
  out.u32(settings.version);
  if (format >= kFormatWithRestore) out.boolean(settings.restore_failed);
  if (format >= kFormatWithStreams) {
    out.boolean(settings.concurrent_transactions);
    out.boolean(settings.stream_foreign_keys);
  }
  if (format >= kFormatWithLeaders) {
    out.u8(static_cast<std::uint8_t>(settings.preferred_leaders.size()));
    for (const NodeId& id : settings.preferred_leaders) out.string(id.value);
  }
  if (format >= kFormatWithBackup) out.u64(settings.last_backup);
  if (format >= kFormatWithVectors) out.boolean(settings.check_vectors);
  return out.take();
}

std::optional<ClusterSettings> settings_of(const raft::Membership& membership) {
  return decode_settings(membership, kFormatWithVectors);
}

// This runs for every frame, so it leaves out the list, which would allocate.
wire::ClusterVersion version_of(const raft::Membership& membership) {
  const auto settings = decode_settings(membership, kFormatWithVersion);
  return settings ? settings->version : wire::kFirstVersion;
}

Status check_preferred_leaders(const std::vector<NodeId>& ids) {
  std::size_t bytes = 0;
  for (const NodeId& id : ids) bytes += id.value.size();
  if (ids.size() > kPreferredLeadersMax || bytes > kPreferredLeadersBytesMax)
    return fail(Errc::invalid,
                fmt::format("preferred_leaders has {} IDs of {} bytes in all, but the limits are "
                            "{} IDs and {} bytes; list fewer nodes",
                            ids.size(), bytes, kPreferredLeadersMax, kPreferredLeadersBytesMax));
  for (const NodeId& id : ids) {
    if (id.value.empty()) return fail(Errc::invalid, "preferred_leaders has an empty node ID");
    if (std::ranges::count(ids, id) > 1)
      return fail(
          Errc::invalid,
          fmt::format("preferred_leaders has node {} twice; list each node once", id.value));
  }
  return {};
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
