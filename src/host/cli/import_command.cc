#include "host/cli/import_command.h"

#include <sys/stat.h>

#include <cstdio>
#include <filesystem>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "host/cli/import_source.h"
#include "host/cli/import_target.h"
#include "host/cli/patience.h"
#include "host/extensions/extension_loader.h"
#include "migration/convert.h"
#include "node/common/carried_settings.h"

namespace lockstep::host {

namespace {

constexpr char kUsage[] =
    R"(lockstep import: creates a Lockstep data directory from an rqlite node or a SQLite file

usage: lockstep import [-fk=true|false] [-force] RQLITE_DIR DATA_DIR
       lockstep import FILE DATA_DIR
       lockstep import RQLITE_DIR

RQLITE_DIR is the data directory of a stopped rqlite node (versions 7 to 10). FILE is a SQLite
database that no process has open, or a gzip backup of one. Neither is changed. DATA_DIR must be new
or empty. The first `lockstepd ... DATA_DIR` starts a single-node cluster that others can join.

Without DATA_DIR the command only describes RQLITE_DIR. Use that to find the node of a cluster that
has the newest log, and import that node.

  -fk=true|false   whether rqlite ran with -fk; required if replaying the log depends on it
  -force           import even if replayed log entries may give other rows than they did in rqlite
  -extensions-path=PATHS
                   the SQLite extensions that the schema or the log needs, as for lockstepd
  -h               print this help and exit

Exit code: 0 on success; 1 if the import failed; 2 for wrong arguments; 3 if nothing was imported
because rows might differ (see -force).
)";

struct Line {
  std::string from;
  std::string to;  // empty: only look
  std::optional<bool> foreign_keys;
  std::string extensions_path;
  bool force = false;
  bool help = false;
};

std::unexpected<Error> wrong(const std::string& what) {
  return fail(Errc::invalid, what + "; see lockstep import -h");
}

Result<Line> parse(std::span<const std::string_view> arguments) {
  Line line;
  std::size_t names = 0;
  for (const std::string_view argument : arguments) {
    if (!argument.starts_with('-')) {
      if (++names > 2) return wrong("too many arguments");
      (names == 1 ? line.from : line.to) = argument;
      continue;
    }
    const std::string_view flag = argument.substr(argument.starts_with("--") ? 2 : 1);
    if (flag == "h" || flag == "help")
      line.help = true;
    else if (flag == "force")
      line.force = true;
    else if (flag == "fk" || flag == "fk=true")
      line.foreign_keys = true;
    else if (flag == "fk=false")
      line.foreign_keys = false;
    else if (flag.starts_with("extensions-path="))
      line.extensions_path = flag.substr(flag.find('=') + 1);
    else
      return wrong("unknown flag " + std::string(argument));
  }
  if (!line.help && line.from.empty())
    return wrong("missing argument: the rqlite data directory or SQLite file to import");
  return line;
}

int failed(const Error& error) {
  std::fprintf(stderr, "lockstep import: %s\n", error.text.c_str());
  return error.code == Errc::invalid ? 2 : 1;
}

std::string list_of(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

void describe(const std::string& from, const migration::Report& report) {
  const std::string version = report.version.empty() ? "" : " " + report.version;
  const char* const who = report.members.empty()       ? ""
                          : report.members.size() == 1 ? ", node "
                                                       : ", one of the nodes ";
  std::printf("%s: rqlite%s%s%s\n", from.c_str(), version.c_str(), who,
              list_of(report.members).c_str());
  std::printf("its log ends at entry %s of term %s%s%s\n", to_string(report.last.index).c_str(),
              to_string(report.last.term).c_str(),
              report.snapshot.empty() ? "" : ", its newest snapshot is ", report.snapshot.c_str());
  if (report.members.size() > 1)
    std::puts("Import the node with the newest log: the highest term, then the highest entry.");
  if (!report.passed_over.empty())
    std::fprintf(stderr, "warning: skipped a newer snapshot: %s\n", report.passed_over.c_str());
}

void tell_doubts(const migration::Doubts& doubts) {
  for (const std::string& doubt : doubts.told) std::fprintf(stderr, "warning: %s\n", doubt.c_str());
  if (doubts.count > doubts.told.size())
    std::fprintf(stderr, "and %llu more warnings\n",
                 static_cast<unsigned long long>(doubts.count - doubts.told.size()));
}

// A file from a cluster need not have an origin stamp, so any file may have had settings.
void print_reset_settings() {
  std::printf(
      "The import resets these cluster settings: foreign_keys, %s, preferred_leaders. If the file "
      "comes from a cluster that used any, set them again with POST /settings.\n",
      node::CarriedSettings::all_on().names().c_str());
}

int complete(const ImportSource& source, ImportTarget& target, const std::string& to,
             bool is_file = false, bool foreign_keys = false) {
  if (const Status same = source.check_unchanged(); !same) return failed(same.error());
  if (const Status finished = target.finish(); !finished) return failed(finished.error());
  if (is_file) print_reset_settings();
  if (foreign_keys)
    std::puts(
        "The file's cluster enforced foreign keys. Give -fk at the first start to keep that.");
  std::printf("%s is ready: lockstepd -node-id ID %s%s\n", to.c_str(), foreign_keys ? "-fk " : "",
              to.c_str());
  return 0;
}

// The import deletes what an interrupted one left in the target, and must never change its source.
Status check_apart(const Line& line) {
  if (line.to.empty()) return {};
  std::error_code from_error;
  std::error_code to_error;
  const std::string from = (std::filesystem::canonical(line.from, from_error) / "").string();
  const std::string to = (std::filesystem::weakly_canonical(line.to, to_error) / "").string();
  if (from_error || to_error || !from.starts_with(to)) return {};
  return fail(Errc::refused, line.to + " is not empty: it contains the source, " + line.from +
                                 ". Name a new directory");
}

// SQLite keeps the WAL and the journal beside the real file. One beside a link holds transactions
// that the import would miss.
Status check_side_files(const std::string& given, const std::string& real) {
  for (const char* suffix : {"-wal", "-journal"}) {
    std::error_code error;
    const std::string beside_link = given + suffix;
    const std::string beside_real = real + suffix;
    if (std::filesystem::file_size(beside_link, error) == 0 || error) continue;
    if (std::filesystem::equivalent(beside_link, beside_real, error)) continue;
    std::string text = beside_link;
    text += " is beside a link, but SQLite looks for " + beside_real;
    return fail(Errc::refused, text + ". Move it there if it belongs to that database");
  }
  std::error_code error;
  if (std::filesystem::hard_link_count(real, error) > 1 && !error)
    std::fprintf(stderr,
                 "warning: %s has other hard links; a -wal or -journal file beside one of them is "
                 "not imported\n",
                 real.c_str());
  return {};
}

int import_folder(const Line& line, const migration::Options& options) {
  const auto source = ImportSource::open_folder(line.from);
  if (!source) return failed(source.error());
  if (line.to.empty()) {
    const auto report = migration::look_at_folder(**source);
    if (!report) return failed(report.error());
    describe(line.from, *report);
    return 0;
  }
  const auto target = ImportTarget::begin(line.to);
  if (!target) return failed(target.error());
  const auto report = migration::convert_folder(**source, (*target)->disk(), options);
  if (!report) return failed(report.error());
  tell_doubts(report->doubts);
  if (report->doubts.count > 0 && !line.force) {
    std::fputs(
        "lockstep import: nothing was imported, because the rows might differ from rqlite's. If "
        "rqlite can still run, import a backup taken from it, or stop it gracefully (newer "
        "versions then leave no log to replay). Use -force to import anyway.\n",
        stderr);
    return 3;
  }
  describe(line.from, *report);
  if (report->carried_out > 0)
    std::printf("replayed %llu log entries\n",
                static_cast<unsigned long long>(report->carried_out));
  return complete(**source, **target, line.to);
}

int import_file(const Line& line, const migration::Options& options) {
  if (line.to.empty())
    return failed(Error{Errc::invalid, "missing argument: the data directory to create"});
  // What belongs to a file stands beside the file itself, wherever a link to it may be.
  std::error_code error;
  const std::filesystem::path file = std::filesystem::canonical(line.from, error);
  if (error) return failed(Error{Errc::io, line.from + ": " + error.message()});
  if (const Status found = check_side_files(line.from, file.string()); !found)
    return failed(found.error());
  const auto source = ImportSource::open_file(file.string());
  if (!source) return failed(source.error());
  const auto target = ImportTarget::begin(line.to);
  if (!target) return failed(target.error());
  std::optional<sql::Origin> origin;
  const Status converted = migration::convert_file(**source, file.filename().string(),
                                                   (*target)->disk(), options, &origin);
  if (!converted)
    return failed({converted.error().code == Errc::invalid ? Errc::refused : converted.error().code,
                   line.from + ": " + converted.error().text});
  return complete(**source, **target, line.to, true,
                  origin && origin->foreign_keys.value_or(false));
}

}  // namespace

int run_import(std::span<const std::string_view> arguments) {
  const auto line = parse(arguments);
  if (!line) return failed(line.error());
  if (line->help) {
    std::fputs(kUsage, stdout);
    return 0;
  }
  struct stat info{};
  if (::stat(line->from.c_str(), &info) != 0)
    return failed(Error{Errc::not_found, line->from + ": no such file or directory"});
  if (const Status apart = check_apart(*line); !apart) return failed(apart.error());
  if (const Status loaded = load_extensions(line->extensions_path); !loaded)
    return failed(loaded.error());
  Patience patience("lockstep import");
  std::random_device device;
  const migration::Options options{
      .foreign_keys = line->foreign_keys,
      .seed = device(),
      .begin = [&patience](const std::string& phase) { patience.begin(phase); }};
  return S_ISDIR(info.st_mode) ? import_folder(*line, options) : import_file(*line, options);
}

}  // namespace lockstep::host
