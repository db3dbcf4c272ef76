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
#include "migration/convert.h"

namespace lockstep::host {

namespace {

constexpr char kUsage[] =
    R"(lockstep import: makes a data folder with the rows of rqlite, or of a SQLite file

usage: lockstep import [-fk=true|false] [-force] FOLDER DATA
       lockstep import FILE DATA
       lockstep import FOLDER

FOLDER is the data folder of an rqlite node (versions 7 to 10) that is stopped, FILE a SQLite file
that nobody has open. They are only read. DATA must not be there yet, or be empty. The first
`lockstepd ... DATA` makes it a cluster of one, to which others may join.

Without DATA it only says what FOLDER holds: of several nodes, import the one with the newest log.

  -fk=true|false   whether rqlite ran with -fk; asked for where the log has writes and that matters
  -force           make it even if entries of the log may have had another effect at rqlite
  -h               print this and end

Exit code: 0; 1 if nothing could be made; 2 for wrong arguments; 3 if nothing was made because rows
might differ (see -force).
)";

struct Line {
  std::string from;
  std::string to;  // empty: only look
  std::optional<bool> foreign_keys;
  bool force = false;
  bool help = false;
};

std::unexpected<Error> wrong(const std::string& what) {
  return fail(Errc::invalid, what + "; lockstep import -h shows how");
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
    else
      return wrong("unknown flag " + std::string(argument));
  }
  if (!line.help && line.from.empty()) return wrong("say what to import");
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
    std::puts(
        "Of several nodes the one with the newest log counts: the highest term, then the "
        "highest entry.");
  if (!report.passed_over.empty())
    std::fprintf(stderr, "a newer snapshot was passed over: %s\n", report.passed_over.c_str());
}

void tell_doubts(const migration::Doubts& doubts) {
  for (const std::string& doubt : doubts.told) std::fprintf(stderr, "%s\n", doubt.c_str());
  if (doubts.count > doubts.told.size())
    std::fprintf(stderr, "and %llu more\n",
                 static_cast<unsigned long long>(doubts.count - doubts.told.size()));
}

int complete(const ImportSource& source, ImportTarget& target, const std::string& to) {
  if (const Status same = source.check_unchanged(); !same) return failed(same.error());
  if (const Status finished = target.finish(); !finished) return failed(finished.error());
  std::printf("%s is ready: lockstepd -node-id ID %s\n", to.c_str(), to.c_str());
  return 0;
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
        "lockstep import: nothing was made, as rows might differ from those that rqlite had. If "
        "rqlite can still run, stop it in good order (newer versions then leave nothing to carry "
        "out) or "
        "take a backup from it; else -force makes it all the same\n",
        stderr);
    return 3;
  }
  describe(line.from, *report);
  if (report->carried_out > 0)
    std::printf("%llu entries of the log were carried out\n",
                static_cast<unsigned long long>(report->carried_out));
  return complete(**source, **target, line.to);
}

int import_file(const Line& line, const migration::Options& options) {
  if (line.to.empty()) return failed(Error{Errc::invalid, "say which data folder to make"});
  // What belongs to a file stands beside the file itself, wherever a link to it may be.
  std::error_code error;
  const std::filesystem::path file = std::filesystem::canonical(line.from, error);
  if (error) return failed(Error{Errc::io, line.from + ": " + error.message()});
  const auto source = ImportSource::open_file(file.string());
  if (!source) return failed(source.error());
  const auto target = ImportTarget::begin(line.to);
  if (!target) return failed(target.error());
  const Status converted =
      migration::convert_file(**source, file.filename().string(), (*target)->disk(), options);
  if (!converted)
    return failed({converted.error().code == Errc::invalid ? Errc::refused : converted.error().code,
                   line.from + ": " + converted.error().text});
  return complete(**source, **target, line.to);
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
    return failed(Error{Errc::not_found, line->from + " is not there"});
  Patience patience("lockstep import");
  std::random_device device;
  const migration::Options options{
      .foreign_keys = line->foreign_keys,
      .seed = device(),
      .begin = [&patience](const std::string& phase) { patience.begin(phase); }};
  return S_ISDIR(info.st_mode) ? import_folder(*line, options) : import_file(*line, options);
}

}  // namespace lockstep::host
