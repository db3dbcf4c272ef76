// The tunables of Raft, membership, reads and the life cycle. See TunableRow in tables.h.
