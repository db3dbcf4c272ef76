// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"good backup lost", Topic::database,
 "A backup of another cluster, or with a missing key, is kept under another name, and a "
 "restore takes the latest backup. A deposed leader that knows its successor does not replace "
 "a newer backup."},
{"recovery chose the wrong cluster", Topic::database,
 "A recovery restores the newest data of the production cluster, and never a staging copy."},
{"backup readable without its key", Topic::database,
 "With encryption, no stored backup or archive object shows the user's data."},
{"backup replaced after a failed restore", Topic::database,
 "A cluster that could not read the backup at its start uploads nothing over it."},
{"commit not backed up in time", Topic::liveness,
 "Each commit reaches the backup within an interval, despite restarts and deletions."},
{"backup status is wrong", Topic::database,
 "The leader says when its backup is behind, unreachable, replaced or undecryptable, and which "
 "keys are needed. An old backup passes no check of its age."},
{"ready without the backup", Topic::database,
 "A node of a cluster with -auto-restore is ready only when it has the backup's data."},
{"restored cluster has other settings", Topic::database,
 "A cluster that starts from a backup has the original's settings when it is ready."},
{"maintenance did not run", Topic::liveness,
 "Automatic VACUUM runs although the nodes restart more often than its interval."},
{"backup differs from the committed state", Topic::database,
 "A backup holds the state at one index, which includes every write committed before it."},
