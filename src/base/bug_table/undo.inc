// The injected bugs in undoing a mistake.
// base/bugs.cc describes the columns.
{"rewind_keeps_keys",
 "a load of the cluster's own earlier state keeps the keys of the writes that it undoes"},
{"load_renumbers_rows", "converting a loaded file gives its rows new rowids"},
{"undo_skips_rows", "an undo leaves some deleted rows out"},
{"event_before_too_early", "an archive event names an index that lacks the preceding transaction"},
{"rewind_reuses_numbers", "an undo of the whole database lowers the AUTOINCREMENT counters"},
{"large_request_shares_commit", "a large request shares its commit with other requests"},
{"undo_trusts_preview", "the undo of a commit does not check its rows again in the cluster"},
{"undo_reverts_whole_rows", "the undo of a commit also reverts columns that it had not changed"},
{"undo_orphans_rows", "the undo of a commit deletes a row that a later row refers to"},
{"undo_fires_triggers", "the undo of a commit fires triggers"},
{"undo_counts_own_writes", "commits that change only system tables are counted as the user's"},
