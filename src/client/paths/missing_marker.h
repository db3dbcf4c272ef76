// Finds out what a missing or empty PATH means, for `lockstep run` and for its library.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "client/paths/cluster_tables.h"
#include "client/paths/marker.h"

namespace lockstep::client {

enum class MissingMarker : std::uint8_t {
  has_appeared,   // Another process has written it meanwhile.
  no_tables,      // The note is gone, and PATH-wal is in place.
  never_written,  // The cluster has tables.
  deleted,        // The cluster has tables, and the marker was there.
};

struct MarkerHistory {
  bool is_disposable = false;  // A deletion drops the tables, so the result is never `deleted`.
  bool was_seen = false;       // This process knows what a note would say.
};

// A failure with a file has the code SQLITE_CANTOPEN.
std::expected<MissingMarker, Outcome> explain_missing_marker(Marker& marker, ClusterTables& tables,
                                                             MarkerHistory history);

// The warning for a marker that has just been created.
std::string warning_about_backups(const Marker& marker);

}  // namespace lockstep::client
