#include "client/paths/missing_marker.h"

#include <optional>
#include <utility>

namespace lockstep::client {
namespace {

constexpr int kCannotOpen = 14;  // SQLITE_CANTOPEN
// A round is repeated only if another process has changed the files during it.
constexpr int kRoundsMax = 10;

// Nothing means that the round must be repeated.
using Round = std::expected<std::optional<MissingMarker>, Outcome>;

std::unexpected<Outcome> file_failure(const Error& error) {
  return std::unexpected(
      Outcome{Outcome::Kind::error, Code::sqlite_cantopen, error.text, kCannotOpen});
}

Round without_tables(Marker& marker, bool has_note) {
  // A note that stayed would turn tables from another machine into a deletion.
  Status prepared = has_note ? marker.remove_note() : Status{};
  if (prepared) prepared = marker.keep_other_sqlites_out();
  if (!prepared) return file_failure(prepared.error());
  return MissingMarker::no_tables;
}

// While the note exists and the marker does not, every statement waits for the lock. So no process
// can create a table that this would drop.
Round reset_cluster(Marker& marker, ClusterTables& tables) {
  Round round;
  const Status locked = marker.with_locked_note(tables.timeout(), [&] {
    const Result<bool> is_present = marker.is_present();
    if (!is_present) {
      round = file_failure(is_present.error());
    } else if (*is_present) {
      round = MissingMarker::has_appeared;
    } else if (Outcome dropped = tables.drop_all(); !dropped) {
      round = std::unexpected(std::move(dropped));
    } else {
      round = without_tables(marker, true);
    }
  });
  return locked ? round : file_failure(locked.error());
}

Round examine_once(Marker& marker, ClusterTables& tables, MarkerHistory history) {
  const bool had_note = marker.has_note();
  if (had_note && history.is_disposable) return reset_cluster(marker, tables);
  TRY_ASSIGN(const bool has_tables, tables.exist());
  // A process writes the marker before its first table, so only a look after the query counts.
  const bool has_note = marker.has_note();
  const Result<bool> is_present = marker.is_present();
  if (!is_present) return file_failure(is_present.error());
  if (*is_present) return MissingMarker::has_appeared;
  if (has_note != had_note) return std::nullopt;
  if (!has_tables) return without_tables(marker, has_note);
  if (!has_note && !history.was_seen) return MissingMarker::never_written;
  const Status noted = marker.write_note();
  if (!history.is_disposable) return MissingMarker::deleted;
  if (!noted) return file_failure(noted.error());
  return std::nullopt;
}

}  // namespace

std::expected<MissingMarker, Outcome> explain_missing_marker(Marker& marker, ClusterTables& tables,
                                                             MarkerHistory history) {
  for (int round = 0; round < kRoundsMax; ++round) {
    TRY_ASSIGN(const auto meaning, examine_once(marker, tables, history));
    if (meaning) return *meaning;
  }
  return file_failure({Errc::busy, "other processes keep creating and deleting " + marker.path() +
                                       ". Give each of them a path and a cluster of its own"});
}

std::string warning_about_backups(const Marker& marker) {
  return "created " + marker.path() +
         " as a marker for the cluster. It holds no data, so stop every job that copies it: a copy "
         "is no backup even if it succeeds, and destroys an older backup at its target even if it "
         "fails. Back up with `lockstep -e '.backup FILE' ADDRESS`";
}

}  // namespace lockstep::client
