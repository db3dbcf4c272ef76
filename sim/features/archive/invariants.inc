// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"archive restores the wrong state", Topic::database,
 "If the intact objects suffice, a restore gives the replicas' state at that index or time."},
{"archive has a gap", Topic::database,
 "A history holds its newest base and every later entry, whatever retention has deleted."},
{"archive does not catch up", Topic::liveness,
 "After the faults end, the leader's applied index can be restored from the archive, also "
 "after a key was rotated or declared lost."},
{"archive loses part of its window", Topic::database,
 "No compaction, stop or deletion costs the archive a moment of the retention period."},
{"archive has a wrong time", Topic::database,
 "Each archived entry was committed within the bounds that the archive states."},
{"archive uploads in a loop", Topic::liveness,
 "A leader starts no base before one is due, unless an object was damaged."},
{"archive downloads too often", Topic::liveness,
 "An idle leader reads an object back after its upload, and then once in a day or in a shorter "
 "retention period."},
{"archive is described wrongly", Topic::database,
 "An archive's events and its verification agree with what a restore gives, and it records "
 "no clone unless one has run."},
