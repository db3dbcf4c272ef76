#include "host/undo/undo_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "api/text/user_text.h"
#include "host/archive/restore_output.h"
#include "host/archive/scratch_folder.h"
#include "host/extensions/extension_loader.h"
#include "host/undo/cluster_client.h"
#include "host/undo/undo_options.h"
#include "restore/undo/undo.h"

namespace lockstep::host {
namespace {

enum class UndoExit : std::uint8_t { done, unchanged, usage, unknown, not_recoverable };

class ScratchUndoFiles final : public restore::UndoFiles {
 public:
  explicit ScratchUndoFiles(ScratchFolder& scratch) : scratch_(scratch) {}

  Result<std::unique_ptr<env::File>> open(const std::string& name) override {
    return scratch_.disk().open(name, env::OpenMode::create);
  }

  std::string path_of(const std::string& name) override { return scratch_.path() + '/' + name; }

  Result<std::string> keep(const std::string& name, const std::string& suffix) override {
    namespace fs = std::filesystem;
    std::string path = scratch_.path() + suffix;
    std::error_code error;
    fs::permissions(path_of(name), fs::perms::owner_read | fs::perms::owner_write, error);
    if (!error) fs::rename(path_of(name), path, error);
    if (error) return fail(Errc::io, fmt::format("cannot create {}: {}", path, error.message()));
    return path;
  }

  std::string output_path(const std::string& name) override {
    // The working directory of a container is usually read-only.
    if (::access(".", W_OK) == 0) return name;
    return std::filesystem::path(scratch_.path()).replace_filename(name);
  }

  Status write_output(const std::string& path,
                      const std::function<Status(env::File&)>& fill) override {
    return write_new_file(path, fill);
  }

  std::string explain(const Error& error) override { return scratch_.explain(error); }

 private:
  ScratchFolder& scratch_;
};

class StdioUndoTerminal final : public restore::UndoTerminal {
 public:
  StdioUndoTerminal(const UndoOptions& options, ProgressLine& progress)
      : options_(options), progress_(progress) {}

  void say(const std::string& line) override {
    progress_.clear();
    fmt::print("{}\n", escape(line));
    (void)std::fflush(stdout);
  }

  void warn(const std::string& text) override {
    progress_.clear();
    print_restore_message(text);
  }

  void show(const restore::RestoreProgress& progress) override {
    progress_.show(escape(progress.phase), progress.done, progress.total);
  }

  std::string escape(std::string_view text) override { return api::escape_controls(text); }

  bool confirm() override {
    if (options_.yes) return true;
    (void)std::fputs("Type yes to change the cluster: ", stderr);
    std::string answer;
    return std::getline(std::cin, answer) && answer == "yes";
  }

  std::string undo_command(const std::vector<std::string>& arguments) override {
    return restore_command(options_, arguments);
  }

  std::string load_command(const std::string& file) override {
    return host::load_command(options_, file);
  }

  std::string extract_command(const std::string& history, LogIndex index,
                              const std::string& file) override {
    return host::extract_command(options_, history, index, file);
  }

 private:
  const UndoOptions& options_;
  ProgressLine& progress_;
};

Result<UndoExit> undo_in(const UndoOptions& options, OpenArchive& archive, ScratchFolder& scratch) {
  ClusterClient cluster(options.nodes, options.wait, archive.progress());
  ScratchUndoFiles files(scratch);
  StdioUndoTerminal terminal(options, archive.progress());
  const restore::UndoHost outside{
      .cluster = cluster,
      .files = files,
      .terminal = terminal,
      .elapsed = [] { return std::chrono::steady_clock::now().time_since_epoch(); },
      .pause = [](Duration span) { std::this_thread::sleep_for(span); }};
  TRY_ASSIGN(const auto outcome, restore::run_undo(options, archive.source(), outside));
  if (outcome == restore::UndoOutcome::unknown) return UndoExit::unknown;
  return outcome == restore::UndoOutcome::done ? UndoExit::done : UndoExit::not_recoverable;
}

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
  const auto exit = undo_in(*options, **archive, **scratch);
  (*archive)->progress().clear();
  if (exit) return *exit;
  print_restore_message((*scratch)->explain(exit.error()));
  return undo_failure("nothing was changed", UndoExit::unchanged);
}

}  // namespace

int run_undo(std::span<const std::string_view> arguments) {
  return static_cast<int>(undo_with(arguments));
}

}  // namespace lockstep::host
