// ClusterSettings: what changes an entry's effect beside the entry and the data, and so must be the
// same on all members. Settled at the founding, and changed by an entry (raft::Membership), so that
// no node's flags decide for itself.
//
// Format: u8 version (1), u64 fingerprint, bool foreign keys. Later versions add to the end, and
// are read as far as they are known.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raft/membership.h"

namespace lockstep::node {

struct ClusterSettings {
  // Of what members make of an entry (NodeOptions::fingerprint). Never 0.
  std::uint64_t fingerprint = 0;
  bool foreign_keys = false;  // -fk
  friend bool operator==(const ClusterSettings&, const ClusterSettings&) = default;
};

std::string encode(const ClusterSettings& settings);
// Nullopt: the cluster has settled on nothing yet.
std::optional<ClusterSettings> settings_of(const raft::Membership& membership);

// An SQL engine fingerprint as 16 hexadecimal digits, for messages.
std::string fingerprint_text(std::uint64_t fingerprint);

}  // namespace lockstep::node
