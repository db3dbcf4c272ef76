// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"undo gives the wrong rows", Topic::database,
 "Restoring a table brings back its missing rows, and keeps the other writes made since."},
{"undo lost a later write", Topic::database,
 "Reversing one commit takes back only that commit's changes, and keeps every later write."},
{"commit miscounts its requests", Topic::database,
 "Each commit records how many requests it holds, so that an undo can tell a shared one."},
