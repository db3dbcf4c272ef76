// The injected bugs in the writes of streams that share a batch.
// base/bugs.cc describes the columns.
