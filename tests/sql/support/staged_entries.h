// The entries by which a long file is loaded, for tests.
#pragma once

#include <string>
#include <vector>

#include "base/hash.h"
#include "wire/compression.h"
#include "wire/staged_file.h"

namespace lockstep::sql::staged {

inline constexpr std::int64_t kNow = 1'700'000'000'000;
inline constexpr char kRows[] =
    "CREATE TABLE t(v UNIQUE); INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 "
    "FROM c WHERE x<20000) SELECT x||'-'||x FROM c;";

inline std::string stamped(const wire::StagedStep& step, std::int64_t at = kNow,
                           wire::Room room = {}) {
  std::string bytes = wire::encode_staged(step);
  wire::stamp_command(bytes, {WallTime{at}, 7, std::nullopt, room});
  return bytes;
}

// The entries that load a file, the last of which has it loaded.
inline std::vector<std::string> entries_of(const std::string& file, const std::string& load,
                                           std::size_t piece_bytes = 100'000,
                                           wire::Room room = {}) {
  std::vector<std::string> entries;
  std::uint64_t hash = 0;
  for (std::size_t at = 0; at < file.size(); at += piece_bytes) {
    const std::string plain = file.substr(at, piece_bytes);
    const std::string packed = wire::compress_if_it_pays(plain).value_or(plain);
    hash = hash64(plain, hash);
    entries.push_back(stamped(wire::StagedPiece{.load = load,
                                                .offset = at,
                                                .bytes = static_cast<std::uint32_t>(plain.size()),
                                                .packed = packed},
                              kNow, room));
  }
  entries.push_back(
      stamped(wire::StagedFile{.load = load, .bytes = file.size(), .hash = hash}, kNow, room));
  return entries;
}

}  // namespace lockstep::sql::staged
