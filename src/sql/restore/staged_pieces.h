// StagedPieces: a file that is too long for one entry waits in the database that it is to replace,
// as rows of a table (own_tables.h), until it is complete. So a crash, an image taken in the middle
// and the comparison of replicas have it as they have everything else.
//
// One file at a time. Which that is, and when it is given up, follows from the log alone: the next
// one may begin once the log has heard nothing of it for kPatienceMs, by its own stamps, and its
// pieces go with the first entry after that, or when its sender says so.
//
// As rows they are written to the disk twice more, which is in vain where nothing else happens
// before the file is loaded. So a piece that continues the file is only put aside, *loose*
// (sql/restore/loose_pieces.h), and the database stays as it is; the next entry of any other kind
// makes rows of all loose ones, unless it loads or ends the file. That, too, follows from the log
// alone.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "sql/exec/connection.h"
#include "sql/restore/loose_pieces.h"
#include "sql/result.h"
#include "sql/util/file_header.h"
#include "sql/vfs/vfs.h"
#include "wire/staged_file.h"

namespace lockstep::sql {

// What is answered to a piece when one before it is not here: it comes too early, or they were
// given up.
inline constexpr char kPieceMissing[] = "a piece before this one is missing";

class StagedPieces {
 public:
  static constexpr std::int64_t kPatienceMs = 60'000;

  // The connection is a writer of these files; both outlive it. Preconditions: no statement of a
  // command's is under way, and whatever changes the database is in a transaction. Failures are as
  // Connection's.
  StagedPieces(DatabaseFiles& files, Connection& connection)
      : connection_(connection), loose_(files) {}
  ~StagedPieces();
  StagedPieces(const StagedPieces&) = delete;
  StagedPieces& operator=(const StagedPieces&) = delete;

  // The database may be another one than it was: a transaction begins.
  void forget();
  // Before every entry, stamped `now`: drops what was given up. Done twice, it is done once.
  Status expire(WallTime now);
  // Whether there is a table; it has to be there before a piece is taken.
  [[nodiscard]] bool has_table() const;
  // The schema has changed.
  Status make_table();
  // A result without statements, or an error.
  Result<CommandResult> take(const wire::StagedPiece& piece, const wire::Command& command);
  Result<CommandResult> drop(const wire::StagedDrop& drop);

  // Takes the piece of this command, if it is one to be loose. Errc::no_space: it is, and has to
  // wait.
  Result<bool> take_loose(const wire::Command& command);
  // Whether the loose ones are to be rows before this command: it neither loads nor ends their
  // file.
  Result<bool> outlive(const wire::Command& command);
  // Once that is committed they count no more, and are to be cleared.
  Status make_rows();
  [[nodiscard]] LoosePieces& loose() { return loose_; }

 private:
  // The last piece that is here.
  struct Newest {
    std::string load;
    std::uint64_t end = 0;  // of the file so far; 0: there is none
    std::int64_t stamp = 0;
    [[nodiscard]] bool is_over_at(WallTime now) const;
  };
  Status prepare_once(sqlite3_stmt*& statement, const char* sql);
  Result<Newest> newest();
  Status insert(const wire::StagedPiece& piece, std::int64_t stamp);
  Status drop_all();

  Connection& connection_;
  LoosePieces loose_;
  std::optional<Newest> newest_;  // nullopt: not known
  sqlite3_stmt* last_ = nullptr;
  sqlite3_stmt* insert_ = nullptr;
};

// The file that the pieces in the connection's database and the loose ones are, complete, under the
// name kCandidateName of its VFS; or, in `problem`, why there is none. Precondition: a loner, which
// `loose` outlives as it is.
struct PutTogether {
  FileSize size;
  std::string problem;
  bool is_native = false;  // see has_native_format()
};
Result<PutTogether> put_together(Connection& connection, LoosePieces& loose,
                                 const wire::StagedFile& file, const wire::Room& room);

}  // namespace lockstep::sql
