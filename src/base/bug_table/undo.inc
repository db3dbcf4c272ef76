// The injected bugs in undoing a mistake.
// base/bugs.cc describes the columns.
{"rewind_keeps_keys",
 "a load of the cluster's own earlier state keeps the keys of the writes that it undoes"},
{"load_renumbers_rows", "converting a loaded file gives its rows new rowids"},
{"undo_skips_rows", "an undo leaves some deleted rows out"},
{"event_before_too_early", "an archive event names an index that lacks the preceding transaction"},
{"rewind_reuses_numbers", "an undo of the whole database lowers the AUTOINCREMENT counters"},
