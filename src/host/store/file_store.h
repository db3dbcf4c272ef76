// An object store in a directory. An object is written to a hidden temporary file, synced and
// renamed, so a crash leaves the old object or the new one. Hidden files are not objects. The ID
// of the newest backup is in METADATA.json, as in rqlite.
#pragma once

#include "host/store/store_config.h"

namespace lockstep::host {

// Reads the keys "dir" and "name".
Result<StoreLocation> open_file_store(const JsonSettings& sub, StoreAccess access);

}  // namespace lockstep::host
