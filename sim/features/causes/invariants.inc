// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"error without a cause", Topic::requests,
 "A request fails only if the simulator has done something that can explain that error."},
