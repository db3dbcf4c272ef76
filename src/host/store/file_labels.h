// The labels of the files in a directory store. They are kept in METADATA.json, whose members "id",
// "timestamp" and "name" describe the last backup, as in rqlite. The member "labels" lists recent
// labels, each with the name, size and modification time of its file. A label is recorded before
// its file gets its name, and does not apply to a file that another program has put there.
#pragma once

#include <sys/stat.h>

#include <filesystem>
#include <string>
#include <string_view>

#include "env/object_store.h"

namespace lockstep::host {

inline constexpr const char* kMetadataFile = "METADATA.json";

// `metadata` is the content of METADATA.json, which may be empty or malformed.
env::ObjectLabel find_file_label(std::string_view metadata, const std::string& key,
                                 const struct stat& file);
// These return the new content.
std::string with_file_label(std::string_view metadata, const std::string& key,
                            const struct stat& file, const env::ObjectLabel& label);
std::string with_last_backup(std::string_view metadata, const std::filesystem::path& path,
                             const std::string& id);

}  // namespace lockstep::host
