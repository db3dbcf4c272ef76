#include "sql/engine/sums_recovery.h"

#include "sql/checksum/wal_format.h"

namespace lockstep::sql {

Result<WalContents> recover_sums(DatabaseFiles& files, const storage::DurableState& state,
                                 env::File& main, env::File* wal) {
  const WalExpectation expected{.page_bytes = state.page_bytes,
                                .salt1 = state.wal_salt1,
                                .salt2 = state.wal_salt2,
                                .frames = state.wal_frames};
  TRY_ASSIGN(WalContents contents,
             wal == nullptr ? WalContents{} : read_wal(*wal, expected, files.frame_sums()));
  TRY_ASSIGN(const std::uint64_t bytes, main.size());
  const bool in_frames = state.wal_frames > 0;  // half a page at the end is
  const auto pages =
      static_cast<std::uint32_t>((bytes + (in_frames ? 0 : kPageBytes - 1)) / kPageBytes);
  TRY(files.page_sums().load(files.disk(), state.sums_file, main, pages, contents,
                             state.sums_stamp));
  if (!in_frames) contents.database_pages = pages;
  return contents;
}

}  // namespace lockstep::sql
