// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"prepared statement differs from plain SQLite", Topic::requests,
 "A statement is described and run as plain SQLite does, on a schema that its connection may have."},
{"call answered without the server", Topic::requests,
 "The client sends no request only where the manual lets it remember a description or a PRAGMA."},
{"description not remembered", Topic::requests,
 "Preparing a text that has just run needs no request, except in the cases of the manual."},
