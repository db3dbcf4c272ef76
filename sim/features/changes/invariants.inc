// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"change feed differs from the database", Topic::requests,
 "The change feed, applied to an empty database, gives the committed rows at every index."},
{"change feed out of order or incomplete", Topic::requests,
 "Every node serves the same changes in commit order, and loses none while there is room."},
{"webhook missed a change", Topic::requests,
 "The webhook gets every commit at least once, first in commit order, or a GAP event for it."},
