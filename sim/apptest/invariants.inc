// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"SQL invariant violated", Topic::requests,
 "The invariant's query returns no rows after every commit."},
