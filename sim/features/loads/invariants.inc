// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"part of a transaction is visible", Topic::database,
 "Atomicity: a read sees all of a transaction or none of it."},
{"invalid restore acknowledged", Topic::requests, "A restore of an invalid file is refused."},
{"restore outcome contradicts response", Topic::database,
 "An acknowledged restore replaces the database on every node, and a refused one on none."},
{"loaded database differs from its source", Topic::database,
 "After a load, every replica has the schema and rows that plain SQLite reads in the source."},
