// CarriedSettings are the cluster settings that automatic backups and the archive record, so that a
// recovered cluster treats a write as the lost one did. carried_settings.cc decides for each member
// of ClusterSettings whether it is among them.
//
// Format: a set of bits, stored as a decimal number. 1 is stream_foreign_keys, 2 is
// concurrent_transactions, and 4 is check_vectors. A reader ignores other bits.
#pragma once

#include <cstdint>
#include <string>

#include "node/common/settings.h"

namespace lockstep::node {

class CarriedSettings {
 public:
  CarriedSettings() = default;  // All are off, as in a new cluster.
  static CarriedSettings of(const ClusterSettings& settings);
  static CarriedSettings from_bits(std::uint64_t bits);
  static CarriedSettings all_on() { return from_bits(UINT64_MAX); }

  [[nodiscard]] std::uint64_t bits() const { return bits_; }
  // The keys of POST /settings that are on, separated by commas, or "none".
  [[nodiscard]] std::string names() const;
  // Those that are on, and that exist at this cluster version or do not.
  [[nodiscard]] CarriedSettings available_at(wire::ClusterVersion version) const;
  [[nodiscard]] CarriedSettings unavailable_at(wire::ClusterVersion version) const;
  // The change that gives a cluster these settings. It names only those that differ.
  [[nodiscard]] SettingsChange change_from(const ClusterSettings& present) const;

  friend bool operator==(const CarriedSettings&, const CarriedSettings&) = default;

 private:
  std::uint64_t bits_ = 0;
};

}  // namespace lockstep::node
