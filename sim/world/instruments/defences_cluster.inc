// The defensive branches of Raft, membership, reads and the life cycle. See DefenceRow in tables.h.
