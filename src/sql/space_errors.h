// The texts of refusals for lack of disk space. Each says what was too large, and what to do.
// Clients and older nodes recognise a refusal that is not worth repeating by kFullPrefix.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sql {

inline constexpr std::string_view kFullPrefix = "database or disk is full";

// A changed page may be in the leader's temporary file, the log, the WAL and the database at once,
// and the writes before the next look at the disk need some room too.
inline constexpr std::uint64_t kCopiesOfPage = 5;
// A load also keeps the upload, and -auto-restore its download as well.
inline constexpr std::uint64_t kCopiesOfLoad = kCopiesOfPage + 1;
inline constexpr std::uint64_t kCopiesOfRestore = kCopiesOfLoad + 1;

// These have no figures, because a transaction that runs again must get the same errors.
std::string database_cannot_grow();
std::string outcome_cannot_be_stored();
std::string read_lacks_temporary_space();
// It lacks kFullPrefix, because another leader may have the space.
std::string write_lacks_temporary_space();

// `pages_max` is wire::Room::writes_max.
std::string write_exceeds_free_space(std::uint64_t pages_max);
// The upload has at least `bytes`, which were on the disk when `pages_max` was measured.
std::string load_exceeds_free_space(std::uint64_t bytes, std::uint64_t pages_max);
// `bytes` is absent if the download itself did not fit. `free_bytes` is from before the download.
std::string restore_exceeds_free_space(std::optional<std::uint64_t> bytes,
                                       std::optional<std::uint64_t> free_bytes, bool is_archive);

// Such as "12 MiB". It rounds up.
std::string disk_size_text(std::uint64_t bytes);

}  // namespace lockstep::sql
