// Inventory: what the names in a data folder say about whose it is, before anything is opened, made
// or removed there.
//
// A node makes its files in one order, and each name is durable before the next file is begun:
// `manifest`, then the database's, then `vote`, then the log. So whatever stands where there is no
// manifest is no unfinished first start of ours, wherever that was cut short: it is somebody's
// data, or what is left of ours.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/disk.h"
#include "storage/meta/manifest.h"

namespace lockstep::storage {

// Where `lockstep import` builds a data folder, inside of it (host/cli/import_target.h).
inline constexpr std::string_view kUnfinishedImport = "unfinished-import";

// One of the names that only this program gives, but for `manifest`; "": there is none.
std::string found_of_ours(const std::vector<std::string>& names);

// `names`: of all files and folders there, without a manifest among them. Success: nothing there is
// of a kind that a new node would touch, or that says that data is there already; what else the
// folder holds is nobody's business. Errc::refused: one line that begins with a verb, to follow
// "data folder X "; `path` is how the folder goes into the command that it advises.
Status check_new_folder(const std::vector<std::string>& names, std::string_view path = "DIR");

// For a node that does not know any more what it promised others.
inline constexpr std::string_view kWayOut =
    ". This node cannot safely continue with this data: remove it from the cluster (DELETE /remove "
    "on another node, or raft/peers.json there if quorum is lost), then start it with an empty "
    "data directory and -join";

// Before a node opens its folder: every file is there that the others say was there once, and none
// is of a newer version. Only reads. `recovers`: raft/peers.json says with whom to go on, so that
// nobody counts on what this node has voted. Success: what the manifest names, if it names a state
// and can be read. Errc::refused, Errc::invalid: the start is at an end, for the reason in one
// line. Errc::corrupt: a file is missing or is none of its kind; node/health/repair.h knows whether
// others can help.
Result<std::optional<DurableState>> check_folder(env::Disk& disk, bool recovers);
// The refusal of a start for a db.sqlite that is not ours: taken for damage, it would be replaced
// by an image.
std::unexpected<Error> foreign_database();
// Once the database was found not to be what the manifest names. Errc::refused: that is no damage,
// for another program has written db.sqlite, as far as its header tells. `sqlite_version`: ours, as
// it stands there. Only reads.
Status check_damaged_database(env::Disk& disk, std::uint32_t sqlite_version);

// While a node runs, which would not notice by the files that it has open: that name is gone, or
// its file has fewer `bytes`. False where the disk does not say. Any lane.
bool is_lost(env::Disk& disk, std::string_view name, std::uint64_t bytes);
// Of those that a running node always has, but for the segments of its log.
std::vector<std::string> lost_files(env::Disk& disk);

}  // namespace lockstep::storage
