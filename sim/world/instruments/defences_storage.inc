// The defensive branches of the log, the database, snapshots and repairs. See DefenceRow in tables.h.
