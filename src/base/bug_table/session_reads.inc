// The injected bugs in session reads.
// base/bugs.cc describes the columns.
