// The origin stamp of an exported SQLite file: the cluster that it came from, and that cluster's
// settings. It occupies the 20 bytes that SQLite's header reserves for expansion and ignores. A
// load clears them. Release 0.2.0 does not, so a live database may have a stale stamp, and every
// export overwrites it.
//
//   offset size  meaning
//   72     16    cluster ID, big-endian
//   88     1     bits 4 to 7: version, 1; bit 0: bit 1 is valid; bit 1: foreign keys are enforced;
//                bit 2: a load must lower no AUTOINCREMENT counter (release 0.3.0 ignores this)
//   89     3     the low 24 bits of hash64() of bytes 72 to 88, big-endian
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "base/ids.h"

namespace lockstep::sql {

struct Origin {
  ClusterId cluster;                      // Nil if the cluster had no ID yet.
  std::optional<bool> foreign_keys = {};  // Nullopt: unknown.
  bool keeps_autoincrement = false;       // Only an undo sets this.
  friend bool operator==(const Origin&, const Origin&) = default;
};

// Precondition of both: `header` holds at least the first 100 bytes of a SQLite file.
void write_origin(std::span<char> header, const Origin& origin);
void clear_origin(std::span<char> header);

// Nullopt: `header` is not the beginning of a SQLite file with a valid stamp.
std::optional<Origin> read_origin(std::string_view header);

}  // namespace lockstep::sql
