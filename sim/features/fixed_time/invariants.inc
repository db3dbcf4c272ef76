// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"time advanced in a transaction", Topic::requests,
 "A transaction with a fixed time has the same one in all its statements, defaults and triggers."},
{"fixed time wrongly confirmed or refused", Topic::requests,
 "A response confirms the option fixed-time in the cases that the manual names, and in no others."},
