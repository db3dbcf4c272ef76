// The defensive branches of the log, the database, snapshots and repairs. See DefenceRow in tables.h.
{"log_torn_batch_discarded",
 "The last log batch has a valid header and a torn body. Recovery discards it."},
{"log_unsynced_batch_rewritten",
 "After a failed sync, the last log batch is only in the page cache. Recovery writes it again "
 "before the node relies on it."},
{"log_damage_proved_by_end_mark",
 "The last log batch is corrupt, and only its end mark shows that it was complete. Recovery "
 "does not discard it as a torn write."},
{"log_repair_rejects_other_entries",
 "A peer has different entries at the indexes of a corrupt log batch. The repair does not "
 "write them in the batch's place."},
{"wal_restart_waits_for_manifest",
 "A checkpoint has copied every frame, but the manifest still refers to them. The applier does "
 "not restart the WAL."},
{"wal_restart_waits_for_first_manifest",
 "The first checkpoint after a start has copied the recovered frames, and no manifest has been "
 "stored since the start. The applier does not restart the WAL."},
{"checkpoint_left_partial",
 "A reader keeps a checkpoint from copying every frame. The manifest goes on referring to the "
 "WAL."},
{"abandoned_transaction_discarded",
 "A transaction of several entries was never finished. The applier discards its pages before "
 "it applies the next entry."},
{"short_read_stopped_at_page",
 "A read exceeds a limit of the short pool inside one SQLite step. It reads no further page, and "
 "restarts in the long pool."},
{"corrupt_page_rejected",
 "A page of the database does not match its checksum. The read fails and returns no wrong "
 "bytes."},
{"snapshot_installation_resumed",
 "A node crashed while it moved the files of a snapshot into place. The next start finishes "
 "the installation."},
{"outdated_snapshot_dropped",
 "A follower has applied the index of a snapshot by the time its transfer ends. The snapshot "
 "does not replace the database."},
{"forced_recovery_not_repeated",
 "A node restarts with peers.json after its forced recovery has taken effect. It does not begin "
 "another recovery, which would separate it from the other nodes."},
