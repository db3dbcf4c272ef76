// The tunables of the log, the database, snapshots and repairs. See TunableRow in tables.h.
