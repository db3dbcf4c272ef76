// The defensive branches of writes, streams, the queue and idempotency keys. See DefenceRow in tables.h.
