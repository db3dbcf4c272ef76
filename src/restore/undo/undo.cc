#include "restore/undo/undo.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "restore/rows/restore_script.h"
#include "restore/undo/archived_states.h"
#include "restore/undo/skipped_rows.h"
#include "restore/undo/undo_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::restore {
namespace {

// Files in the scratch folder.
constexpr char kEarlierFile[] = "earlier.sqlite";
constexpr char kPresentFile[] = "present.sqlite";
constexpr char kResultFile[] = "result.sqlite";
constexpr char kBeforeMistakeFile[] = "before-mistake.sqlite";
constexpr char kAfterCommitFile[] = "after-commit.sqlite";
constexpr char kReplayFile[] = "replay.sqlite";
constexpr char kScriptFile[] = "restore.sql";

class Undo {
 public:
  Undo(const UndoRequest& request, const ArchiveSource& archive, const UndoHost& host)
      : request_(request), archive_(archive), host_(host) {}

  Result<UndoOutcome> run() {
    TRY_ASSIGN(facts_, host_.cluster.facts());
    TRY(find_archive());
    TRY_ASSIGN(const bool has_effect, request_.commit ? preview_commit()
                                      : is_rewind()   ? preview_rewind()
                                                      : preview_tables());
    if (!has_effect || request_.dry_run) {
      say(has_effect ? "This was a dry run, so nothing was changed."
                     : "Nothing differs, so nothing was changed.");
      return UndoOutcome::done;
    }
    if (!host_.terminal.confirm()) return fail(Errc::cancelled, "the change was not confirmed");
    TRY(secure_present());
    TRY_ASSIGN(const auto content, host_.files.open(is_rewind() ? kEarlierFile : kScriptFile));
    // The stamp makes the load a rewind, also to a point that release 0.2.0 archived.
    earlier_.origin.keeps_autoincrement = true;
    if (is_rewind()) TRY(stamp_origin(*content, earlier_.origin));
    const auto loaded = host_.cluster.load(*content);
    if (loaded) return report_success(*loaded);
    if (loaded.error().code == Errc::unknown) return report_unknown(loaded.error());
    const std::string& why = loaded.error().text;
    if (!why.contains(kChangedSincePreview) && !why.contains("constraint failed"))
      return fail(Errc::refused, "the cluster refused the change: " + why);
    return fail(
        Errc::refused,
        "a write after the preview conflicts with the change, so run the command again: " + why);
  }

 private:
  [[nodiscard]] bool is_rewind() const {
    return !request_.commit && request_.selection.tables.empty();
  }

  [[nodiscard]] std::string path_of(const char* name) const { return host_.files.path_of(name); }

  [[nodiscard]] LocalFiles::Progress show_step() const {
    return [this](const std::string& step) { host_.terminal.show({.phase = step}); };
  }

  void say(const std::string& line) { host_.terminal.say(line); }

  void say(const std::vector<std::string>& lines) {
    for (const std::string& line : lines) say(line);
  }

  Status find_archive() {
    TRY_ASSIGN(const bool is_archived,
               own_.emplace(archive_, host_, facts_.id, request_.wait).exist());
    if (!is_archived && request_.earlier.history.empty())
      return fail(Errc::refused,
                  fmt::format("the archive has no history of the running cluster, {}. Check "
                              "--archive and --cluster{}",
                              facts_.id,
                              request_.commit ? ""
                                              : ". To use another cluster's history, find it with "
                                                "--list and name it with --history"));
    if (!is_archived) own_.reset();
    // This comes first, because the point may be too recent to be archived yet.
    TRY_ASSIGN(present_.index, host_.cluster.barrier());
    return own_ ? own_->wait_for(present_.index) : Status();
  }

  // Rebuilds the chosen point and the present, and examines the commits between them if it can.
  Status rebuild_states() {
    ArchiveSelection selection = request_.earlier;
    if (selection.history.empty()) selection.history = facts_.id;
    TRY_ASSIGN(earlier_, restore_to_scratch(archive_, host_, selection, kEarlierFile));
    if (!own_) {
      TRY_ASSIGN(const auto file, host_.files.open(kPresentFile));
      return host_.cluster.download_backup(*file);
    }
    if (is_own_history())
      if (Status examined = examine_commits(earlier_.database.index);
          !examined && examined.error().code != Errc::corrupt)
        return examined;
    TRY_ASSIGN(present_, own_->restore(present_.index, kPresentFile));
    return {};
  }

  // Calls `replay` with a file for a copy of the database, and frees its space again.
  template <class Work>
  auto with_replay_file(Work replay) -> decltype(replay(std::declval<env::File&>())) {
    TRY_ASSIGN(const auto file, host_.files.open(kReplayFile));
    auto result = replay(*file);
    TRY(file->truncate(0));
    return result;
  }

  Status examine_commits(LogIndex after) {
    std::set<std::string> tables;
    for (const std::string& table : request_.selection.tables) tables.insert(sql::to_lower(table));
    TRY_ASSIGN(later_, with_replay_file([&](env::File& file) {
                 return own_->later_commits(after, present_.index, tables, file);
               }));
    return {};
  }

  [[nodiscard]] bool is_own_history() const { return earlier_.history.starts_with(facts_.id); }

  [[nodiscard]] std::string point_text() const {
    return fmt::format(
        "index {} ({}){}", earlier_.database.index.value, time_text(earlier_.database.time),
        is_own_history() ? "" : " of another cluster's history, " + earlier_.history);
  }

  // The previews return whether there is anything to do.
  Result<bool> preview_rewind() {
    TRY(rebuild_states());
    const RestoredDatabase& point = earlier_.database;
    if (own_ && point.state.pages == present_.state.pages &&
        point.state.page_sum == present_.state.page_sum)
      return false;
    TRY_ASSIGN(const Difference difference,
               compare_files(path_of(kPresentFile), path_of(kEarlierFile), show_step()));
    if (later_ && later_->commits == 0 && difference.empty()) return false;
    TRY_ASSIGN(const bool has_higher_counters, raise_earlier_counters());
    say(fmt::format("Cluster {} will go back to {}.", facts_.id, point_text()));
    const std::string commits = later_ ? counted(later_->commits, "commit") : "all commits";
    if (own_ && is_own_history())
      say(fmt::format("This undoes {} in the {} up to index {} ({}):", commits,
                      lockstep::to_string(milliseconds(present_.time.unix_ms - point.time.unix_ms)),
                      present_.index.value, time_text(present_.time)));
    say(difference_lines(difference));
    if (difference.empty()) say("  no row and no schema object differs");
    if (has_higher_counters) say("  AUTOINCREMENT counters: stay at their highest values");
    const bool is_complete = std::ranges::all_of(
        difference.tables, [](const auto& table) { return table.problem.empty(); });
    std::uint64_t rows = 0;
    for (const TableDifference& table : difference.tables) rows += table.removed + table.changed;
    say(fmt::format(
        "It discards {}, and {} added or changed since{}.",
        later_ ? counted(later_->commits, "later commit") : "all commits of this cluster",
        rows_text(rows),
        is_complete ? ""
                    : " in the tables that were compared, and an unknown number in the others"));
    return true;
  }

  // The cluster raises the counters to its own too. Only the archive knows those of a table that
  // was dropped since.
  Result<bool> raise_earlier_counters() {
    if (!later_ || later_->counters.empty()) return false;
    TRY_ASSIGN(const auto files, LocalFiles::open(path_of(kEarlierFile), show_step()));
    TRY_ASSIGN(const std::uint64_t raised, files->raise_counters(later_->counters));
    return raised > 0;
  }

  // Calls `plan` with a function that appends to the script.
  template <class Plan>
  auto with_script(Plan plan) -> decltype(plan(RestoreScript::Put())) {
    TRY_ASSIGN(const auto script, host_.files.open(kScriptFile));
    std::uint64_t bytes = 0;
    return plan([&](std::string_view piece) {
      return script->write(std::exchange(bytes, bytes + piece.size()), piece);
    });
  }

  Status copy_present_to_result() {
    static constexpr Tunable<std::uint64_t> kChunkBytes{"undo_copy_chunk_bytes", 1U << 20U};
    TRY_ASSIGN(const auto from, host_.files.open(kPresentFile));
    TRY_ASSIGN(const auto to, host_.files.open(kResultFile));
    TRY_ASSIGN(const std::uint64_t bytes, from->size());
    std::string chunk;
    for (std::uint64_t at = 0; at < bytes; at += chunk.size()) {
      host_.terminal.show({.phase = "copying the present database (MiB)",
                           .done = at >> 20U,
                           .total = bytes >> 20U});
      chunk.resize(std::min(kChunkBytes(), bytes - at));
      TRY(env::read_exactly(*from, at, chunk));
      TRY(to->write(at, chunk));
    }
    return {};
  }

  Result<bool> preview_tables() {
    TRY(rebuild_states());
    TRY(copy_present_to_result());
    const TableRestore request{
        .earlier = path_of(kEarlierFile),
        .current = path_of(kPresentFile),
        .result = path_of(kResultFile),
        .names = request_.selection.tables,
        .changed_rows = request_.changed_rows,
        .foreign_keys = facts_.foreign_keys,
        .counters = later_ ? later_->counters : sql::AutoincrementCounters(),
        .progress = show_step(),
        .before_mistake = [this](const auto& tables) { return rebuild_before_mistake(tables); }};
    TRY_ASSIGN(const TablePlan plan,
               with_script([&](const auto& put) { return plan_table_restore(request, put); }));
    if (!plan.empty())
      say(fmt::format("Cluster {} will get this back from {}:", facts_.id, point_text()));
    say(difference_lines(plan.difference));
    if (plan.raises_counters) say("  AUTOINCREMENT counters: raised to their earlier values");
    if (!plan.empty()) say_what_tables_discard(plan.overwritten_rows);
    for (const std::string& note : plan.notes) say("Note: " + note + '.');
    is_reversible_ = plan.difference.schema.empty();
    return !plan.empty();
  }

  void say_what_tables_discard(std::uint64_t rows) {
    if (rows == 0) return say("It overwrites no present row of the chosen tables.");
    say(fmt::format(
        "It discards the present values of {}, in all columns. {} wrote these tables after that "
        "point, the mistake included. To reverse one commit and keep the others, give "
        "--undo-commit "
        "instead.",
        rows_text(rows),
        later_ ? counted(later_->watched_commits, "later commit")
               : "An unknown number of commits"));
  }

  [[nodiscard]] CommitReversal reversal_on(const char* present) {
    return {.before = path_of(kEarlierFile),
            .after = path_of(kAfterCommitFile),
            .present = path_of(present),
            .selection = request_.selection,
            .may_skip_rows = request_.changed_rows == ChangedRows::keep,
            .redefined = later_->redefined,
            .progress = show_step(),
            .on_skipped = [this](const SkippedRow& row) { return skipped_.add(row); }};
  }

  Result<bool> preview_commit() {
    const LogIndex commit = *request_.commit;
    if (commit > present_.index)
      return fail(Errc::refused, fmt::format("there is no commit at index {}: the log ends at {}",
                                             commit.value, present_.index.value));
    TRY(own_->restore(commit.prev(), kEarlierFile));
    commit_history_ = own_->history();
    TRY(examine_commits(commit.prev()));
    if (later_->replaced && !LOCKSTEP_BUG(undo_ignores_vacuum))
      return fail(Errc::refused,
                  fmt::format("a load or VACUUM at index {} may have replaced or renumbered the "
                              "rows. Give --to-index {} instead, with or without --table",
                              later_->replaced->value, commit.prev().value));
    TRY_ASSIGN(const auto after, own_->restore(commit, kAfterCommitFile));
    TRY_ASSIGN(present_, own_->restore(present_.index, kPresentFile));
    TRY_ASSIGN(const ReversalPlan plan, with_script([this](const auto& put) {
                 return plan_commit_reversal(reversal_on(kPresentFile), put);
               }));
    say(fmt::format("The commit at index {} ({}) made these changes:", commit.value,
                    time_text(after.time)));
    say(change_lines(plan.changes));
    say(later_->first_requests
            ? fmt::format("The commit holds {}.", counted(*later_->first_requests, "request"))
            : "Warning: a release before 0.5.0 made this commit, and did not count its requests. "
              "Other clients' writes may be among these changes, and would be reverted too.");
    say_skipped("cannot be reverted",
                plan.skipped > 0 && !plan.alternative && !plan.split_triggers.empty());
    say(conflict_lines(plan));
    if (plan.skipped > 0)
      say("If a later commit was a mistake too, undo the later mistakes first, newest first.");
    if (plan.already_back > 0)
      say(
          fmt::format("Already as before the commit: {}. Either a later write has "
                      "reverted the change, or a new row has the same key and values.",
                      rows_text(plan.already_back)));
    if (!plan.difference.empty()) {
      say(fmt::format("Cluster {} will get these changes:", facts_.id));
      say(difference_lines(plan.difference));
      say(fmt::format("It keeps {}.",
                      counted(std::max<std::uint64_t>(later_->commits, 1) - 1, "later commit")));
    }
    for (const std::string& note : plan.notes) say("Note: " + note + '.');
    TRY(check_requests());
    if (plan.skipped > 0 && request_.changed_rows != ChangedRows::keep)
      return fail(Errc::refused, refusal_advice(plan));
    if (!plan.has_script && plan.skipped > 0) return fail(Errc::refused, "no row can be reverted");
    is_reversible_ = true;
    return plan.has_script;
  }

  // Lists the rows that were not listed before.
  void say_skipped(std::string_view heading, bool needs_earlier_rows) {
    const bool has_deleted_rows = skipped_.has_deleted_rows();
    say(skipped_.take_lines(heading));
    if (has_deleted_rows)
      say("To get back the rows that stay deleted, restore the state before the commit to a file. "
          "Insert them from there under new keys, with all rows that refer to them in that file:");
    else if (needs_earlier_rows)
      say("This command restores the state before the commit to a file:");
    else
      return;
    const LogIndex commit = *request_.commit;
    say("  " + host_.terminal.extract_command(commit_history_, commit.prev(),
                                              output_path("before-commit", commit)));
  }

  // The pages of a commit do not show which of its requests changed a row.
  [[nodiscard]] Status check_requests() const {
    const std::uint32_t requests = later_->first_requests.value_or(1);
    if (requests <= 1 || request_.all_requests) return {};
    return fail(
        Errc::refused,
        fmt::format(
            "the commit holds {} requests, and the undo cannot tell their changes apart. Narrow it "
            "to the mistake with --table, --column and --only, or else repair the rows with SQL. "
            "Add --all-requests only if the preview counts exactly the rows that the mistake "
            "changed; any further row belongs to another client",
            requests));
  }

  // See TableRestore::before_mistake.
  Result<std::string> rebuild_before_mistake(const std::set<std::string>& tables) {
    const LogIndex point = earlier_.database.index;
    if (!own_ || earlier_.history != own_->history()) return "";
    const auto index = with_replay_file([&](env::File& file) {
      return own_->index_before_loss(point, present_.index, tables, file);
    });
    if (!index && index.error().code != Errc::corrupt) return std::unexpected(index.error());
    if (!index)
      say("Note: rows that were deleted on purpose after that point may come back, because " +
          index.error().text + '.');
    if (!index || *index == point || *index == present_.index) return "";
    TRY(own_->restore(*index, kBeforeMistakeFile));
    return path_of(kBeforeMistakeFile);
  }

  // The preview may have taken long. The archive must still work, or else a backup must be saved.
  Status secure_present() {
    TRY_ASSIGN(const ClusterFacts now, host_.cluster.facts());
    if (now.id != facts_.id)
      return fail(Errc::refused, "the node belongs to another cluster now, " + now.id);
    TRY_ASSIGN(secured_, host_.cluster.barrier());
    if (own_) {
      if (!LOCKSTEP_BUG(undo_precedes_archive)) TRY(own_->wait_for(secured_));
      secured_history_ = own_->history();
      return {};
    }
    TRY(host_.files.write_output(
        backup_name(), [this](env::File& file) { return host_.cluster.download_backup(file); }));
    say(fmt::format("This cluster does not write to that archive, so its database was saved as {}.",
                    backup_name()));
    return {};
  }

  [[nodiscard]] std::string backup_name() const { return output_path("before-restore", secured_); }

  [[nodiscard]] std::string output_path(std::string_view stem, LogIndex index) const {
    return host_.files.output_path(
        fmt::format("{}-{}-{}.sqlite", stem, facts_.id.substr(0, 8), index.value));
  }

  // Reversing the commit at `loaded` keeps the writes that follow it, and a rewind does not.
  void say_how_to_undo(std::optional<LogIndex> loaded) {
    say("To undo this:");
    if (!own_) return say("  " + host_.terminal.load_command(backup_name()));
    if (loaded && is_reversible_)
      return say("  " + host_.terminal.undo_command({"--undo-commit", to_string(*loaded)}));
    say("  " + host_.terminal.undo_command(
                   {"--history", secured_history_, "--to-index", to_string(secured_)}));
  }

  UndoOutcome report_unknown(const Error& error) {
    host_.terminal.warn("the change may or may not take effect: " + error.text +
                        ". Once the cluster has a leader, run the command with --dry-run to see "
                        "what still differs");
    say_how_to_undo(std::nullopt);
    return UndoOutcome::unknown;
  }

  UndoOutcome report_success(LogIndex loaded) {
    say(fmt::format("Done, at index {}.", loaded.value));
    const Status recoverable = own_ ? secure_last_writes(loaded.prev()) : Status();
    if (!own_) say("Writes that arrived after that file was saved are not in it.");
    if (!recoverable)
      host_.terminal.warn(fmt::format(
          "the change is made, but writes between the indexes {} and {} may not be recoverable: {}",
          secured_.value, loaded.value, host_.files.explain(recoverable.error())));
    say_how_to_undo(loaded);
    return recoverable ? UndoOutcome::done : UndoOutcome::not_recoverable;
  }

  // `last` is the index before the load.
  Status secure_last_writes(LogIndex last) {
    TRY(own_->wait_for(last));
    if (!LOCKSTEP_BUG(undo_forgets_last_writes)) secured_ = last;
    secured_history_ = own_->history();
    const bool may_have_skipped = request_.commit && request_.changed_rows == ChangedRows::keep;
    if (!(is_rewind() || may_have_skipped) || !own_->may_have_changes(present_.index, last))
      return {};
    TRY(own_->restore(last, kResultFile));
    if (may_have_skipped) {
      report_late_skips();
      return {};
    }
    TRY_ASSIGN(const Difference difference,
               compare_files(path_of(kPresentFile), path_of(kResultFile), show_step()));
    if (difference.empty()) return {};
    say("These writes arrived after the preview. They were undone too, and the archive has them:");
    say(difference_lines(difference));
    return {};
  }

  // The result file has the state in which the cluster judged the rows again.
  void report_late_skips() {
    const auto plan = plan_commit_reversal(reversal_on(kResultFile), nullptr);
    if (plan) return say_skipped("changed after the preview, and stayed so", false);
    say("Note: rows that changed after the preview were skipped, but cannot be listed, because " +
        host_.files.explain(plan.error()) + '.');
  }

  const UndoRequest& request_;
  const ArchiveSource& archive_;
  const UndoHost& host_;
  ClusterFacts facts_;
  std::optional<ArchivedStates> own_;  // Absent if the cluster does not write to the archive.
  ArchiveRestore earlier_;
  RestoredDatabase present_;           // The state of the preview. Without `own_`, only its index.
  std::optional<LaterCommits> later_;  // Absent if the archive cannot tell.
  SkippedRows skipped_{host_};
  bool is_reversible_ = false;  // The change is one of rows only.
  std::string commit_history_;  // The history that has the commit to reverse.
  // The newest state before the change that is known to be recoverable.
  LogIndex secured_;
  std::string secured_history_;
};

}  // namespace

Result<UndoOutcome> run_undo(const UndoRequest& request, const ArchiveSource& archive,
                             const UndoHost& host) {
  return Undo(request, archive, host).run();
}

}  // namespace lockstep::restore
