#include "host/undo/undo_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "api/text/user_text.h"
#include "base/duration.h"
#include "host/archive/scratch_folder.h"
#include "host/extensions/extension_loader.h"
#include "host/undo/archived_states.h"
#include "host/undo/cluster_client.h"
#include "host/undo/undo_options.h"
#include "sql/util/schema_text.h"

namespace lockstep::host {
namespace {

enum class UndoExit : std::uint8_t { done, unchanged, usage, unknown, not_recoverable };

// Files in the scratch folder.
constexpr char kEarlierFile[] = "earlier.sqlite";
constexpr char kPresentFile[] = "present.sqlite";
constexpr char kResultFile[] = "result.sqlite";
constexpr char kBeforeMistakeFile[] = "before-mistake.sqlite";
constexpr char kScriptFile[] = "restore.sql";

class Undo {
 public:
  Undo(const UndoOptions& options, OpenArchive& archive, ScratchFolder& scratch)
      : options_(options),
        archive_(archive),
        scratch_(scratch),
        cluster_(options.nodes, options.wait, archive.progress()) {}

  // After an error the cluster is unchanged.
  Result<UndoExit> run() {
    TRY_ASSIGN(facts_, cluster_.facts());
    TRY(rebuild_states());
    TRY_ASSIGN(const bool has_effect,
               options_.tables.empty() ? preview_rewind() : preview_tables());
    if (!has_effect || options_.dry_run) {
      say(has_effect ? "This was a dry run, so nothing was changed."
                     : "Nothing differs, so nothing was changed.");
      return UndoExit::done;
    }
    if (!options_.yes && !is_confirmed())
      return fail(Errc::cancelled, "the change was not confirmed");
    TRY(secure_present());
    TRY_ASSIGN(const auto content,
               scratch_.disk().open(options_.tables.empty() ? kEarlierFile : kScriptFile,
                                    env::OpenMode::existing));
    // The stamp makes the load a rewind, also to a point that release 0.2.0 archived.
    if (options_.tables.empty()) TRY(stamp_origin(*content, earlier_.origin));
    const auto loaded = cluster_.load(*content);
    if (loaded) return report_success(*loaded);
    if (loaded.error().code == Errc::unknown) return report_unknown(loaded.error());
    const std::string& why = loaded.error().text;
    if (!why.contains(sql::kChangedSincePreview) && !why.contains("UNIQUE constraint"))
      return fail(Errc::refused, "the cluster refused the change: " + why);
    return fail(
        Errc::refused,
        "a write after the preview conflicts with the change, so run the command again: " + why);
  }

 private:
  [[nodiscard]] std::string path_of(const char* name) const { return scratch_.path() + '/' + name; }

  void say(const std::string& line) {
    archive_.progress().clear();
    fmt::print("{}\n", api::escape_controls(line));
    (void)std::fflush(stdout);
  }

  [[nodiscard]] sql::LocalFiles::Progress show_step() const {
    return
        [this](const std::string& step) { archive_.progress().show(api::escape_controls(step)); };
  }

  Status rebuild_states() {
    TRY_ASSIGN(const bool is_archived, own_.emplace(archive_, facts_.id, options_.wait).exist());
    RestoreOptions selection = options_.restore;
    if (!is_archived && selection.history.empty())
      return fail(Errc::refused,
                  fmt::format("the archive has no history of the running cluster, {}. Check "
                              "--archive and --cluster. To use another cluster's history, find it "
                              "with --list and name it with --history",
                              facts_.id));
    if (!is_archived) own_.reset();
    if (selection.history.empty()) selection.history = facts_.id;
    // This comes first, because the point may be too recent to be archived yet.
    TRY_ASSIGN(present_.index, cluster_.barrier());
    if (own_) TRY(own_->wait_for(present_.index));
    TRY_ASSIGN(auto listing, node::ArchiveListing::read(archive_.source(), selection.history));
    TRY_ASSIGN(earlier_, restore_to_file(archive_, listing, selection, path_of(kEarlierFile)));
    if (!own_) return write_backup(path_of(kPresentFile));
    TRY_ASSIGN(present_, own_->restore(present_.index, path_of(kPresentFile)));
    return {};
  }

  Status write_backup(const std::string& path) {
    return write_new_file(path, [this](env::File& file) { return cluster_.download_backup(file); });
  }

  [[nodiscard]] bool is_own_history() const { return earlier_.history.starts_with(facts_.id); }

  [[nodiscard]] std::string point_text() const {
    return fmt::format(
        "index {} ({}){}", earlier_.database.index.value, node::time_text(earlier_.database.time),
        is_own_history() ? "" : " of another cluster's history, " + earlier_.history);
  }

  void show(const sql::Difference& difference) {
    constexpr std::array kVerbs = {"created", "dropped", "redefined"};
    for (const sql::SchemaDifference& object : difference.schema)
      say(fmt::format("  {} {}: {}", object.type, sql::name_in_quotes(object.name),
                      kVerbs.at(static_cast<std::size_t>(object.kind))));
    for (const sql::TableDifference& table : difference.tables)
      say(fmt::format("  rows of {}: {}", sql::name_in_quotes(table.name),
                      table.problem.empty() ? fmt::format("{} added, {} removed, {} changed",
                                                          table.added, table.removed, table.changed)
                                            : "not compared, because " + table.problem));
  }

  // The previews return whether there is anything to do.
  Result<bool> preview_rewind() {
    const node::RestoredDatabase& point = earlier_.database;
    if (own_ && point.state.pages == present_.state.pages &&
        point.state.page_sum == present_.state.page_sum)
      return false;
    TRY_ASSIGN(const sql::Difference difference,
               sql::compare_files(path_of(kPresentFile), path_of(kEarlierFile), show_step()));
    say(fmt::format("Cluster {} will go back to {}.", facts_.id, point_text()));
    if (own_ && is_own_history()) {
      const auto commits = own_->count_commits(point.index, present_.index);
      say(fmt::format(
          "This undoes {} in the {} up to index {} ({}):",
          commits ? fmt::format("{} commit{}", *commits, *commits == 1 ? "" : "s") : "all commits",
          to_string(milliseconds(present_.time.unix_ms - point.time.unix_ms)), present_.index.value,
          node::time_text(present_.time)));
    }
    show(difference);
    if (difference.empty()) say("  no row and no schema object differs");
    return true;
  }

  Result<bool> preview_tables() {
    archive_.progress().show("copying the present database");
    std::error_code error;
    if (std::filesystem::copy_file(path_of(kPresentFile), path_of(kResultFile), error); error)
      return fail(Errc::io,
                  fmt::format("cannot create {}: {}", path_of(kResultFile), error.message()));
    TRY_ASSIGN(const auto script, scratch_.disk().open(kScriptFile, env::OpenMode::create));
    std::uint64_t bytes = 0;
    const sql::TableRestore request{
        .earlier = path_of(kEarlierFile),
        .current = path_of(kPresentFile),
        .result = path_of(kResultFile),
        .names = options_.tables,
        .changed_rows = options_.changed_rows,
        .foreign_keys = facts_.foreign_keys,
        .progress = show_step(),
        .before_mistake = [this](const auto& tables) { return rebuild_before_mistake(tables); }};
    TRY_ASSIGN(const sql::TablePlan plan,
               sql::plan_table_restore(request, [&](std::string_view piece) {
                 return script->write(std::exchange(bytes, bytes + piece.size()), piece);
               }));
    if (!plan.empty())
      say(fmt::format("Cluster {} will get this back from {}:", facts_.id, point_text()));
    show(plan.difference);
    if (plan.raises_counters) say("  AUTOINCREMENT counters: raised to their earlier values");
    for (const std::string& note : plan.notes) say("Note: " + note + '.');
    return !plan.empty();
  }

  // See sql::TableRestore::before_mistake.
  Result<std::string> rebuild_before_mistake(const std::set<std::string>& tables) {
    const LogIndex point = earlier_.database.index;
    if (!own_ || earlier_.history != own_->history()) return "";
    TRY_ASSIGN(const auto file, scratch_.disk().open(kBeforeMistakeFile, env::OpenMode::create));
    const auto index = own_->index_before_loss(point, present_.index, tables, *file);
    TRY(file->truncate(0));
    TRY(scratch_.disk().remove(kBeforeMistakeFile));
    if (!index && index.error().code != Errc::corrupt) return std::unexpected(index.error());
    if (!index)
      say("Note: rows that were deleted on purpose after that point may come back, because " +
          index.error().text + '.');
    if (!index || *index == point || *index == present_.index) return "";
    TRY(own_->restore(*index, path_of(kBeforeMistakeFile)));
    return path_of(kBeforeMistakeFile);
  }

  static bool is_confirmed() {
    (void)std::fputs("Type yes to change the cluster: ", stderr);
    std::string answer;
    return std::getline(std::cin, answer) && answer == "yes";
  }

  // The preview may have taken long. The archive must still work, or else a backup must be saved.
  Status secure_present() {
    TRY_ASSIGN(const ClusterFacts now, cluster_.facts());
    if (now.id != facts_.id)
      return fail(Errc::refused, "the node belongs to another cluster now, " + now.id);
    TRY_ASSIGN(secured_, cluster_.barrier());
    if (own_) {
      TRY(own_->wait_for(secured_));
      secured_history_ = own_->history();
      return {};
    }
    TRY(write_backup(backup_name()));
    say(fmt::format("This cluster does not write to that archive, so its database was saved as {}.",
                    backup_name()));
    return {};
  }

  [[nodiscard]] std::string backup_name() const {
    return fmt::format("before-restore-{}-{}.sqlite", facts_.id.substr(0, 8), secured_.value);
  }

  void say_how_to_undo() {
    say("To undo this:");
    if (!own_)
      return say(
          fmt::format("  lockstep {} -e '.restore {}'", options_.connection_flags, backup_name()));
    say(fmt::format("  lockstep restore --archive {} --history {} --to-index {} --cluster {}",
                    shell_word(options_.restore.archive), shell_word(secured_history_),
                    secured_.value, options_.connection_flags));
  }

  UndoExit report_unknown(const Error& error) {
    archive_.progress().clear();
    print_restore_message("the change may or may not take effect: " + error.text +
                          ". Once the cluster has a leader, run the command with --dry-run to see "
                          "what still differs");
    say_how_to_undo();
    return UndoExit::unknown;
  }

  UndoExit report_success(LogIndex loaded) {
    say(fmt::format("Done, at index {}.", loaded.value));
    const Status recoverable = own_ ? secure_last_writes(loaded.prev()) : Status();
    archive_.progress().clear();
    if (!own_) say("Writes that arrived after that file was saved are not in it.");
    if (!recoverable)
      print_restore_message(fmt::format(
          "the change is made, but writes between the indexes {} and {} may not be recoverable: {}",
          secured_.value, loaded.value, recoverable.error().text));
    say_how_to_undo();
    return recoverable ? UndoExit::done : UndoExit::not_recoverable;
  }

  // `last` is the index before the load.
  Status secure_last_writes(LogIndex last) {
    TRY(own_->wait_for(last));
    secured_ = last;
    secured_history_ = own_->history();
    if (!options_.tables.empty() || own_->count_commits(present_.index, last) == 0U) return {};
    say("These writes arrived after the preview. They were undone too, and the archive has them:");
    const auto difference = [&]() -> Result<sql::Difference> {
      TRY(own_->restore(last, path_of(kResultFile)));
      return sql::compare_files(path_of(kPresentFile), path_of(kResultFile), show_step());
    }();
    if (!difference) return std::unexpected(difference.error());
    show(*difference);
    return {};
  }

  const UndoOptions& options_;
  OpenArchive& archive_;
  ScratchFolder& scratch_;
  ClusterClient cluster_;
  ClusterFacts facts_;
  std::optional<ArchivedStates> own_;  // Absent if the cluster does not write to the archive.
  node::ArchiveRestore earlier_;
  node::RestoredDatabase present_;  // The state of the preview. Without `own_`, only its index.
  // The newest state before the change that is known to be recoverable.
  LogIndex secured_;
  std::string secured_history_;
};

UndoExit undo_failure(const std::string& text, UndoExit exit) {
  print_restore_message(text);
  return exit;
}

UndoExit undo_with(std::span<const std::string_view> arguments) {
  const auto options = parse_undo_options(arguments);
  if (!options) return undo_failure(options.error().text, UndoExit::usage);
  if (options->restore.help) {
    fmt::print("{}", undo_usage());
    return UndoExit::done;
  }
  if (!options->yes && !options->dry_run && ::isatty(STDIN_FILENO) != 1)
    return undo_failure(
        "there is no terminal to ask for confirmation: give --dry-run to see the change, or --yes "
        "to make it",
        UndoExit::usage);
  if (const Status loaded = load_extensions(options->extensions_path); !loaded)
    return undo_failure(loaded.error().text, UndoExit::usage);
  const auto archive = OpenArchive::open(options->restore.archive);
  if (!archive) return undo_failure(archive.error().text, UndoExit::usage);
  const auto scratch = ScratchFolder::create("");
  if (!scratch) return undo_failure(scratch.error().text, UndoExit::unchanged);
  const auto exit = Undo(*options, **archive, **scratch).run();
  (*archive)->progress().clear();
  if (exit) return *exit;
  print_restore_message(exit.error().text);
  return undo_failure("nothing was changed", UndoExit::unchanged);
}

}  // namespace

int run_undo(std::span<const std::string_view> arguments) {
  return static_cast<int>(undo_with(arguments));
}

}  // namespace lockstep::host
