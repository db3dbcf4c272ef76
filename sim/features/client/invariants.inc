// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"unknown outcome without a cause", Topic::requests,
 "The client reports an unknown outcome only after failures that lasted for its whole timeout."},
