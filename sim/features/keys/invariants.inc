// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"idempotency key conflict mishandled", Topic::requests,
 "An idempotency key is accepted again only with the request that first used it."},
{"idempotent request executed twice", Topic::requests,
 "A retry with the same idempotency key returns the stored response and executes nothing."},
{"idempotency key kept for the wrong time", Topic::requests,
 "Idempotency keys expire neither earlier nor later than configured."},
