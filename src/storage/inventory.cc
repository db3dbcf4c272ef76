#include "storage/inventory.h"

#include <algorithm>
#include <array>
#include <bit>
#include <string_view>

#include "storage/log/log_folder.h"
#include "storage/log/segment.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/vote_file.h"

namespace lockstep::storage {
namespace {

using Names = std::vector<std::string>;

bool has(const Names& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

// Each major version keeps its snapshots in a folder of another name; the log has kept its own.
struct RqliteMark {
  std::string_view name;
  std::string_view versions;
};
constexpr std::array kRqliteMarks = {
    RqliteMark{"wsnapshots", " 10"},
    RqliteMark{"rsnapshots", " 8 or 9"},
    RqliteMark{"snapshots", " 7 or older"},
    RqliteMark{"raft.db", ""},
};

// Whatever SQLite would take for part of the database.
constexpr std::array<std::string_view, 4> kDatabaseFiles = {"db.sqlite", "db.sqlite-wal",
                                                            "db.sqlite-journal", "db.sqlite-shm"};

// What is damaged is for those to name who read it whole, and for the peers to mend.
template <class T>
Status unless_newer(const Result<T>& found) {
  if (found || found.error().code == Errc::corrupt) return {};
  return std::unexpected(found.error());
}

Status check_log_versions(const LogFolder& folder) {
  for (const SegmentFile& each : folder.segments) {
    if (each.header || each.header.error().code != Errc::invalid) continue;
    return fail(Errc::invalid, segment_name(each.sequence) + ": " + each.header.error().text);
  }
  return {};
}

Status check_promises(const Names& names, const DurableState& state, bool untouched_vote,
                      bool recovers) {
  const bool has_vote = has(names, VoteFile::kName);
  const bool has_log = std::ranges::any_of(
      names, [](const auto& name) { return segment_sequence(name).has_value(); });
  const bool has_entries = has_log || state.index > LogIndex{};
  if (!has_vote && has_entries && !recovers)
    return fail(Errc::refused,
                "the data directory has no file \"vote\", which held this node's Raft term and "
                "vote: restore it if you can" +
                    std::string(kWayOut) +
                    ". If no other node has the data, force a recovery with raft/peers.json");
  if (!has_log && (state.index > LogIndex{} || !untouched_vote))
    return fail(Errc::refused,
                "the data directory has no files \"log-...\", which held the entries that this "
                "node acknowledged: restore them if you can" +
                    std::string(kWayOut) +
                    ". If no other node has the data, `lockstep import DIR/db.sqlite NEW_DIR` "
                    "creates a new data directory from the database");
  return {};
}

Status check_database(const Names& names, const DurableState& state) {
  if (state.installing) return {};  // The files may stand under the names of an image yet.
  for (const std::string_view name : {"db.sqlite", "db.sqlite-wal"}) {
    if (has(names, name)) continue;
    if (name == "db.sqlite-wal" && state.wal_frames == 0) continue;  // Held nothing.
    return fail(
        Errc::corrupt,
        "the data directory has no file \"" + std::string(name) +
            "\", but the manifest records a database at index " + to_string(state.index) +
            ": restore the file. (Did another program open db.sqlite while the node was stopped?)");
  }
  return {};
}

constexpr std::string_view kMagic = "SQLite format 3";

// The header of db.sqlite ("Database File Format", 1.3); "" if it has none.
std::string database_header(env::Disk& disk) {
  const auto main = disk.open("db.sqlite", env::OpenMode::existing);
  std::string header(100, '\0');
  const bool is_read = main && env::read_exactly(**main, 0, header).has_value();
  return is_read && header.starts_with(kMagic) ? header : "";
}

// A disk loses the end of a file, or what its sectors hold; it makes no other length with another
// beginning. Unless a checkpoint `may_be_cut` by a full disk and then by a power loss: that leaves
// some of the empty room of our first pages.
bool is_no_database(env::Disk& disk, bool may_be_cut) {
  constexpr std::uint64_t kSectorBytes = 512;
  const auto main = disk.open("db.sqlite", env::OpenMode::existing);
  const std::uint64_t bytes = main ? (*main)->size().value_or(0) : 0;
  if (bytes % kSectorBytes == 0) return false;
  std::string begins(std::min<std::uint64_t>(bytes, 64u << 10), '\0');
  if (!env::read_exactly(**main, 0, begins)) return false;
  if (may_be_cut && begins.contains(std::string(kSectorBytes, '\0'))) return false;
  return !kMagic.starts_with(std::string_view(begins).substr(0, kMagic.size()));
}

// Ours is in WAL mode from its first moment on, and no rot makes both bytes say otherwise.
bool has_rollback_journal(const std::string& header) {
  return !header.empty() && header.substr(18, 2) == "\1\1";
}

std::uint32_t number_at(const std::string& header, std::size_t at, std::size_t bytes) {
  std::uint32_t number = 0;
  for (const char c : header.substr(at, bytes))
    number = number << 8 | static_cast<unsigned char>(c);
  return number;
}

}  // namespace

std::unexpected<Error> foreign_database() {
  return fail(Errc::refused,
              "db.sqlite is not the database that the manifest records: another program wrote it, "
              "or it is damaged throughout. Nothing was changed. Restore the right file, or move "
              "this one away so that the node fetches the database from the other nodes. (To load "
              "a SQLite file, use POST /db/load)");
}

bool is_lost(env::Disk& disk, std::string_view name, std::uint64_t bytes) {
  const auto file = disk.open(name, env::OpenMode::existing);
  if (!file) return file.error().code == Errc::not_found || file.error().code == Errc::refused;
  return (*file)->size().value_or(bytes) < bytes;
}

std::vector<std::string> lost_files(env::Disk& disk) {
  std::vector<std::string> lost;
  for (const std::string_view name : std::initializer_list<std::string_view>{
           VoteFile::kName, kManifestName, "db.sqlite", "db.sqlite-wal", "sums-0", "sums-1"})
    if (is_lost(disk, name, 0)) lost.emplace_back(name);
  return lost;
}

std::string found_of_ours(const Names& names) {
  for (const std::string& name : names)
    if (name == VoteFile::kName || segment_sequence(name)) return name;
  for (const std::string& name : names)
    if (name == "sums-0" || name == "sums-1") return name;
  return {};
}

Result<std::optional<DurableState>> check_folder(env::Disk& disk, bool recovers) {
  TRY_ASSIGN(const Names names, disk.list());
  if (!has(names, kManifestName)) {
    auto is_new = check_new_folder(names);
    if (is_new) return std::nullopt;
    return fail(is_new.error().code, "the data directory " + is_new.error().text);
  }
  const auto manifest = look_at_manifest(disk);
  TRY(unless_newer(manifest));
  const auto vote = has(names, VoteFile::kName) ? look_at_vote(disk) : VoteAtRest{};
  TRY(unless_newer(vote));
  TRY_ASSIGN(const LogFolder log, read_log_folder(disk));
  TRY(check_log_versions(log));
  if (!vote)
    return fail(Errc::corrupt, "vote file: " + vote.error().text + std::string(kWayOut) +
                                   ". If no other node has the data, delete the file \"vote\" and "
                                   "force a recovery with raft/peers.json");
  if (!manifest) return std::nullopt;
  // A first start that was cut short; then nothing else can be there.
  if (!*manifest) {
    const std::string ours = found_of_ours(names);
    if (ours.empty() || ours.starts_with("sums-")) return std::nullopt;
    return fail(Errc::refused,
                "the manifest records no database, but the data directory contains " + ours +
                    ": restore the right manifest if you can" + std::string(kWayOut));
  }
  // Where no node was yet, none has promised anything.
  if (!is_ownerless(**manifest)) TRY(check_promises(names, **manifest, vote->untouched, recovers));
  TRY(check_database(names, **manifest));
  if (!(*manifest)->installing && (has_rollback_journal(database_header(disk)) ||
                                   is_no_database(disk, (*manifest)->wal_frames > 0)))
    return foreign_database();
  return *manifest;
}

Status check_damaged_database(env::Disk& disk, std::uint32_t sqlite_version) {
  const std::string header = database_header(disk);
  if (header.empty()) return {};
  // Values that a program may have written, and that no single wrong bit makes of ours.
  const std::uint32_t page_bytes = number_at(header, 16, 2);
  const std::uint32_t version = number_at(header, 96, 4);
  const bool has_other_pages = std::has_single_bit(page_bytes) && page_bytes != 4096;
  const bool has_other_writer = version / 100'000 == 30 && version % 1'000 < 30 &&
                                std::popcount(version ^ sqlite_version) > 1;
  if (has_rollback_journal(header) || has_other_pages || has_other_writer)
    return foreign_database();
  return {};
}

Status check_new_folder(const Names& names, std::string_view path) {
  const std::string command = "`lockstep import " + std::string(path);
  if (has(names, kUnfinishedImport))
    return fail(
        Errc::refused,
        "contains an interrupted import (" + std::string(kUnfinishedImport) +
            "). Nothing was changed: run the same `lockstep import` again, or empty the directory");
  if (const std::string ours = found_of_ours(names); !ours.empty())
    return fail(
        Errc::refused,
        "has no file \"manifest\" but contains " + ours +
            ". Nothing was changed. Restore the manifest, or, if other nodes have the data, remove "
            "this node from the cluster and start it with an empty data directory and -join");
  if (has(names, "raft.db")) {
    const auto mark =
        std::ranges::find_if(kRqliteMarks, [&](const auto& each) { return has(names, each.name); });
    return fail(Errc::refused, "belongs to an rqlite" + std::string(mark->versions) +
                                   " node (it contains raft.db) and cannot be used directly. "
                                   "Nothing was changed. Stop that node, then run " +
                                   command + " NEW_DIR` to create a data directory from it");
  }
  for (const std::string_view name : kDatabaseFiles)
    if (has(names, name))
      return fail(Errc::refused, "contains a file " + std::string(name) +
                                     " that Lockstep did not create (there is no \"manifest\"). "
                                     "Nothing was changed. Run " +
                                     command +
                                     "/db.sqlite NEW_DIR` to create a data directory from it");
  return {};
}

}  // namespace lockstep::storage
