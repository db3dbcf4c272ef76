#include "marker_watch.h"

#include <unistd.h>

#include <utility>

#include "client/paths/path_names.h"
#include "process.h"

namespace lockstep::library {
namespace {

std::string last_place_of(const Database& database) {
  const auto lock = lock_process();
  return database.last_place;
}

}  // namespace

Verdict announced(Database& database, Verdict refusal) {
  auto lock = lock_process();
  const bool is_new = std::exchange(database.last_refusal, refusal.message) != refusal.message;
  lock.unlock();
  if (is_new) warn(refusal.message);
  return refusal;
}

MarkerWatch::MarkerWatch(Database& database, const client::CallOptions& options)
    : database_(database), options_(options), marker_(last_place_of(database)) {}

Verdict MarkerWatch::open(bool may_create) {
  const Result<bool> is_present = marker_.is_present();
  if (!is_present) return announced(database_, {SQLITE_CANTOPEN, is_present.error().text});
  remember(*is_present);
  const auto exists = [this] { return ::access(marker_.path().c_str(), F_OK) == 0; };
  if (*is_present || exists()) return {};
  if (may_create) {
    Status created = marker_.keep_other_sqlites_out();
    if (created) created = marker_.create_empty();
    return created ? Verdict{} : announced(database_, {SQLITE_CANTOPEN, created.error().text});
  }
  Verdict verdict = check_missing(false, false);
  if (!verdict.is_ok() || exists()) return verdict;
  return {SQLITE_CANTOPEN, marker_.path() + " does not exist, because its cluster has no tables"};
}

Verdict MarkerWatch::check(bool in_transaction, bool creates_table) {
  Result<bool> is_present = marker_.is_present();
  is_hidden_ = is_hidden(is_present);
  if (is_hidden_) return check_hidden(creates_table);
  // A deploy may have deleted the release in which this connection was opened.
  if (is_present && !*is_present && !client::resolve_links(marker_.path())) {
    marker_ = client::Marker(database_.entry.place());
    has_accepted_ = false;
    is_present = marker_.is_present();
  }
  if (is_present.value_or(false)) return accept_marker();
  has_accepted_ = false;
  remember(false);
  if (!is_present) return announced(database_, {SQLITE_CANTOPEN, is_present.error().text});
  return check_missing(in_transaction, creates_table);
}

bool MarkerWatch::is_hidden(const Result<bool>& is_present) const {
  if (is_present.value_or(false)) return false;
  if (surroundings_.has_other_root()) return true;
  if (!is_present) return is_present.error().code == Errc::refused;
  // The new user can see the empty PATH of a new cluster, but cannot make it the marker.
  if (!surroundings_.has_other_user() || !marker_.is_write_protected()) return false;
  const auto lock = lock_process();
  return database_.place_with_marker != marker_.path();
}

// This draws the conclusions of check_missing(), but keeps them in memory.
Verdict MarkerWatch::check_hidden(bool creates_table) {
  MarkerMemory& memory = database_.marker_memory;
  if (auto lock = lock_process(); memory.has_marker()) {
    lock.unlock();
    return wait_for_restore();
  }
  client::ClusterTables tables = cluster_tables();
  const auto has_tables = tables.exist();
  if (!has_tables) return verdict_of(has_tables.error(), false);
  note_ready(tables);
  auto lock = lock_process();
  // Another connection may have created the first table during the query.
  if (*has_tables && !memory.has_marker()) {
    if (memory.has_note() || database_.place_with_marker == marker_.path()) {
      lock.unlock();
      return refuse_after_deletion();
    }
    memory.assume_refusal();
  }
  if (*has_tables || creates_table) memory.assume_marker();
  return {};
}

Verdict MarkerWatch::accept_marker() {
  if (has_accepted_) return {};
  marker_.complete();
  note_marker(true);
  return wait_for_restore();
}

// A marker outlives a cluster that is rebuilt from its backup. A set-up that looked for tables
// during the restore would find none, and then drop the restored ones.
Verdict MarkerWatch::wait_for_restore() {
  if (has_accepted_) return {};
  client::ClusterTables tables = cluster_tables();
  if (tables.ready_id().empty() || tables.ready_id() != database_.cluster.id()) {
    if (const auto found = tables.exist(); !found) return verdict_of(found.error(), false);
    note_ready(tables);
  }
  has_accepted_ = true;
  return {};
}

Verdict MarkerWatch::check_missing(bool in_transaction, bool creates_table) {
  client::MarkerHistory history{.is_disposable = database_.settings.is_disposable};
  {
    const auto lock = lock_process();
    history.was_seen = database_.place_with_marker == marker_.path();
  }
  // The reset would wait for this very transaction.
  if (in_transaction && history.is_disposable && marker_.has_note())
    return {SQLITE_CANTOPEN, marker_.path() +
                                 " was deleted or emptied during this transaction. Roll it back, "
                                 "and the next statement finds an empty database"};
  client::ClusterTables tables = cluster_tables();
  const auto meaning = client::explain_missing_marker(marker_, tables, history);
  if (!meaning) return verdict_of(meaning.error(), false);
  note_ready(tables);
  using enum client::Marker::Drops;
  switch (*meaning) {
    case client::MissingMarker::has_appeared:
      return accept_marker();
    case client::MissingMarker::no_tables:
      note_marker(false);
      return creates_table ? write_marker(allowed) : Verdict{};
    case client::MissingMarker::never_written:
      return write_marker(history.is_disposable ? allowed : refused);
    case client::MissingMarker::deleted:
      break;
  }
  return refuse_after_deletion();
}

Verdict MarkerWatch::refuse_after_deletion() {
  return announced(
      database_,
      {SQLITE_CANTOPEN,
       marker_.path() +
           " was deleted, moved or emptied, but its Lockstep cluster still has the tables, so "
           "statements are refused. To go on with that data, start `lockstep run` again, or copy "
           "lib/lockstep/marker.db to that path. For a test database that a deletion should empty, "
           "add the option disposable after the addresses"});
}

Verdict MarkerWatch::write_marker(client::Marker::Drops drops) {
  if (const Status written = marker_.write(drops); !written)
    return announced(database_, {SQLITE_CANTOPEN, written.error().text});
  note_marker(true);
  if (!database_.settings.is_disposable && !client::is_under_simulator())
    warn(client::warning_about_backups(marker_));
  return {};
}

std::optional<DropRule> MarkerWatch::rule_against_drops() const {
  if (database_.settings.is_disposable) return std::nullopt;
  const std::string reason =
      "a set-up may have taken the database for a new one: " + marker_.path() +
      " was missing, or a program tried to read it, while its Lockstep "
      "cluster had tables";
  const auto lock = lock_process();
  MarkerMemory& memory = database_.marker_memory;
  if (!is_hidden_) memory.update(marker_, memory.has_marker());
  if (const std::string note = marker_.note_against_drops(); !note.empty())
    return DropRule{reason, "delete the file " + note};
  if (!is_hidden_ && !surroundings_.has_other_root()) return std::nullopt;
  const std::string restart = "start the program again with `lockstep run`";
  if (const std::string note = memory.note_against_drops(); !note.empty())
    return DropRule{reason, "delete the file " + note + ", and " + restart};
  if (memory.has_assumed_refusal()) return DropRule{reason, restart};
  return std::nullopt;
}

client::ClusterTables MarkerWatch::cluster_tables() const {
  auto lock = lock_process();
  std::string ready_id = database_.ready_cluster_id;
  lock.unlock();
  return {database_.cluster, options_, std::move(ready_id), warn};
}

void MarkerWatch::note_ready(const client::ClusterTables& tables) const {
  const auto lock = lock_process();
  database_.ready_cluster_id = tables.ready_id();
}

void MarkerWatch::note_marker(bool is_present) {
  const auto lock = lock_process();
  database_.place_with_marker = is_present ? marker_.path() : "";
  // Usually open() has just recorded the same, and a connection should start quickly.
  MarkerMemory& memory = database_.marker_memory;
  if (!is_present || !memory.has_marker() || !memory.has_note()) memory.update(marker_, is_present);
}

void MarkerWatch::remember(bool is_present) const {
  const auto lock = lock_process();
  database_.marker_memory.update(marker_, is_present);
}

}  // namespace lockstep::library
