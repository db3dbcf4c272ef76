// The injected bugs in schema versions, and in what the stream client remembers under them.
// base/bugs.cc describes the columns.
{"description_opens_snapshot", "a description decides which rows its transaction reads"},
{"uncommitted_schema_has_version",
 "the writer names the version of a schema that may be undone, so that two schemas share it"},
{"temp_schema_has_version", "a stream whose TEMP table hides another table is told a version"},
