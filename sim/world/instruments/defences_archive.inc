// The defensive branches of the archive, backups, restores and the change feed. See DefenceRow in tables.h.
