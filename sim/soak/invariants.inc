// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"data deleted before its retention ended", Topic::database,
 "Keys, changes, the archive, streams and a single node's probation last as documented."},
{"data kept beyond its retention", Topic::database,
 "Keys, changes, archive objects, streams and a probation end soon after their retention."},
{"unbounded growth", Topic::database,
 "Files, memory and the work for a request depend on the user's data, not on the age."},
