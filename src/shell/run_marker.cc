#include "shell/run_marker.h"

#include <utility>

#include "client/paths/missing_marker.h"

namespace lockstep::shell {
namespace {

class MarkerAtStart {
 public:
  MarkerAtStart(const client::DatabasePath& database, client::ClusterOptions options,
                const client::ClusterTables::Warn& warn)
      : is_disposable_(database.addresses.is_disposable),
        warn_(warn),
        marker_(database.place()),
        cluster_(std::move(options)),
        tables_(cluster_, {.timeout = database.addresses.timeout}, "", warn) {}

  Status prepare() {
    TRY_ASSIGN(const bool is_present, marker_.is_present());
    if (client::is_under_simulator()) return prepare_for_seed();
    if (!is_present) return prepare_missing();
    marker_.complete();
    return {};
  }

 private:
  // Each seed has a new cluster, which the files of the seed before must not describe. The requests
  // must not depend on those files either, or a failure would not replay.
  Status prepare_for_seed() {
    const auto has_tables = tables_.exist();
    if (!has_tables) return fail(Errc::refused, cannot_ask(has_tables.error()));
    if (!*has_tables) {
      TRY(marker_.remove_stale_files());
      return marker_.keep_other_sqlites_out();
    }
    TRY_ASSIGN(const bool is_present, marker_.is_present());
    return !is_present && marker_.has_note() ? prepare_missing() : write_first();
  }

  Status prepare_missing() {
    TRY(marker_.check_no_old_log());
    // This also finds a folder that is missing or read-only, without waiting for the cluster.
    TRY(marker_.keep_other_sqlites_out());
    const auto meaning =
        client::explain_missing_marker(marker_, tables_, {.is_disposable = is_disposable_});
    if (!meaning) return prepare_without_answer(meaning.error());
    if (*meaning == client::MissingMarker::deleted) return write_again();
    if (*meaning == client::MissingMarker::never_written) return write_first();
    if (*meaning == client::MissingMarker::has_appeared) marker_.complete();
    return {};
  }

  // Skipping an installation is harmless, and repeating one is not.
  Status prepare_without_answer(const client::Outcome& outcome) {
    if (outcome.code == client::Code::sqlite_cantopen) return fail(Errc::io, outcome.message);
    if (outcome.kind == client::Outcome::Kind::error)
      return fail(Errc::refused, cannot_ask(outcome));
    if (is_disposable_ && marker_.has_note()) {
      warn_("cannot empty the cluster of " + marker_.path() +
            " now, so the first statement will: " + outcome.message);
      return {};
    }
    warn_(cannot_ask(outcome) +
          ". The command starts as if it had. If the cluster is new, delete that file");
    return marker_.has_note() ? write_again() : write_first();
  }

  Status write_first() {
    TRY(marker_.write(client::Marker::Drops::allowed));
    if (!is_disposable_ && !client::is_under_simulator())
      warn_(client::warning_about_backups(marker_));
    return {};
  }

  Status write_again() {
    TRY(marker_.write(client::Marker::Drops::refused));
    warn_(marker_.path() +
          " was deleted or emptied, which does not empty its cluster. The marker is back, and DROP "
          "TABLE is refused for tables with rows until you delete " +
          marker_.note_against_drops() + ". Exclude both files from deploys");
    return {};
  }

  [[nodiscard]] std::string cannot_ask(const client::Outcome& outcome) const {
    return "cannot learn whether the cluster of " + marker_.path() +
           " has tables: " + outcome.message +
           (outcome.code == client::Code::unauthorized
                ? ". Check the option user=NAME after the addresses, and LOCKSTEP_PASSWORD"
                : "");
  }

  const bool is_disposable_;
  const client::ClusterTables::Warn& warn_;
  client::Marker marker_;
  client::Cluster cluster_;
  client::ClusterTables tables_;
};

}  // namespace

Status prepare_marker(const client::DatabasePath& database, client::ClusterOptions options,
                      const client::ClusterTables::Warn& warn) {
  options.warn = warn;
  return MarkerAtStart(database, std::move(options), warn).prepare();
}

}  // namespace lockstep::shell
