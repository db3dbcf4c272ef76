// The steps and refusals of an undo, which reverses one commit of a running cluster, or puts the
// cluster or some of its tables back to an earlier point (docs/operations/undo.md).
//
// It rebuilds both the earlier and the present state from the archive, which proves that the change
// can be undone. It shows their difference, asks, and sends one request to /db/load. Then it waits
// until the archive has the state just before that load, and reports the writes that arrived after
// the preview.
#pragma once

#include <cstdint>
#include <optional>

#include "restore/archive/archive_restore.h"
#include "restore/rows/commit_reversal.h"
#include "restore/rows/table_restore.h"
#include "restore/undo/undo_host.h"

namespace lockstep::restore {

struct UndoRequest {
  std::optional<LogIndex> commit = {};  // The commit to reverse.
  ArchiveSelection earlier = {};        // The state to go back to, unless `commit` is set.
  // Without `commit` only the tables count, and none means the whole database.
  ChangeSelection selection = {};
  ChangedRows changed_rows = ChangedRows::refuse;
  Duration wait = seconds(60);  // For how long the archive may make no progress.
  bool all_requests = false;
  bool dry_run = false;
};

enum class UndoOutcome : std::uint8_t {
  done,             // The change is made, or there was none, or this was a dry run.
  unknown,          // The change may or may not take effect.
  not_recoverable,  // The change is made, but the archive may lack the last writes before it.
};

// It blocks. After an error the cluster is unchanged.
Result<UndoOutcome> run_undo(const UndoRequest& request, const ArchiveSource& archive,
                             const UndoHost& host);

}  // namespace lockstep::restore
