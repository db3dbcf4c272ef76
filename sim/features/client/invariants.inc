// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"unknown outcome without a cause", Topic::requests,
 "The client reports an unknown outcome only after failures that lasted for its whole timeout."},
{"transaction wrongly repeated or given up", Topic::requests,
 "The client repeats a transaction whose stream is lost, except in the cases of the manual."},
{"lost TEMP object handled wrongly", Topic::requests,
 "The client refuses the statements that would miss a lost TEMP object, and no others."},
