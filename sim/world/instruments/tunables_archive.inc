// The tunables of the archive, backups, restores and the change feed. See TunableRow in tables.h.
