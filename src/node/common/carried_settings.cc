#include "node/common/carried_settings.h"

#include <array>
#include <optional>
#include <string_view>

namespace lockstep::node {
namespace {

struct CarriedSetting {
  std::uint64_t bit;  // It is stored, so it never changes and is never used again.
  std::string_view name;
  bool ClusterSettings::* value;
  std::optional<bool> SettingsChange::* change;
  wire::ClusterVersion since;
};

constexpr std::array kCarriedSettings{
    CarriedSetting{1, "stream_foreign_keys", &ClusterSettings::stream_foreign_keys,
                   &SettingsChange::stream_foreign_keys, wire::kAttemptsVersion},
    CarriedSetting{2, "concurrent_transactions", &ClusterSettings::concurrent_transactions,
                   &SettingsChange::concurrent_transactions, wire::kAttemptsVersion},
    CarriedSetting{4, "check_vectors", &ClusterSettings::check_vectors,
                   &SettingsChange::check_vectors, wire::kVectorCheckVersion},
};

// This stops compiling when ClusterSettings gets another member. If the new setting decides what a
// write does, add it to kCarriedSettings. Otherwise say here why a recovery must not restore it.
[[maybe_unused]] void decide_whether_each_setting_is_carried(const ClusterSettings& settings) {
  [[maybe_unused]] const auto& [
      // The members of the new cluster decide which formats it may use.
      version,
      // A recovery restores it from the origin stamp or from the names of the archive's objects,
      // where earlier releases look for it.
      foreign_keys,
      // It describes how the lost cluster started.
      restore_failed,
      // Carried.
      concurrent_transactions,
      // Carried.
      stream_foreign_keys,
      // It names nodes that the new cluster need not have, and changes the effect of no write.
      preferred_leaders,
      // It refers to the log of the lost cluster.
      last_backup,
      // Carried.
      check_vectors] = settings;
}

}  // namespace

CarriedSettings CarriedSettings::of(const ClusterSettings& settings) {
  CarriedSettings carried;
  for (const CarriedSetting& each : kCarriedSettings)
    if (settings.*each.value) carried.bits_ |= each.bit;
  return carried;
}

CarriedSettings CarriedSettings::from_bits(std::uint64_t bits) {
  CarriedSettings carried;
  for (const CarriedSetting& each : kCarriedSettings) carried.bits_ |= bits & each.bit;
  return carried;
}

std::string CarriedSettings::names() const {
  std::string text;
  for (const CarriedSetting& each : kCarriedSettings)
    if ((bits_ & each.bit) != 0) text.append(text.empty() ? "" : ", ").append(each.name);
  return text.empty() ? "none" : text;
}

CarriedSettings CarriedSettings::available_at(wire::ClusterVersion version) const {
  CarriedSettings available;
  for (const CarriedSetting& each : kCarriedSettings)
    if (version >= each.since) available.bits_ |= bits_ & each.bit;
  return available;
}

CarriedSettings CarriedSettings::unavailable_at(wire::ClusterVersion version) const {
  return from_bits(bits_ & ~available_at(version).bits_);
}

SettingsChange CarriedSettings::change_from(const ClusterSettings& present) const {
  SettingsChange change;
  for (const CarriedSetting& each : kCarriedSettings)
    if (const bool is_on = (bits_ & each.bit) != 0; is_on != present.*each.value)
      change.*each.change = is_on;
  return change;
}

}  // namespace lockstep::node
