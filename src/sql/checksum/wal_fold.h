// Puts a write-ahead file into its database file, as SQLite would on opening the two. For files of
// other programs, before anybody has them open: their pages may have any size.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "env/disk.h"
#include "sql/checksum/wal_format.h"

namespace lockstep::sql {

// Copies every frame up to the last one that ends a transaction, and cuts or extends `main` to the
// size that it names. Returns how many frames those were; 0: `wal` holds none, and `main` is as it
// was. What follows them in the file is of no transaction, or of an earlier use. Errc::corrupt:
// `main` has pages of another size.
Result<std::uint64_t> fold_wal(env::File& main, env::File& wal);

// The frames that fold_wal() would copy. Only reads.
Result<WalExpectation> find_committed_frames(env::File& wal);

}  // namespace lockstep::sql
