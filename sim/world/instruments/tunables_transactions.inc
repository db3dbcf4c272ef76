// The tunables of writes, streams, the queue and idempotency keys. See TunableRow in tables.h.
