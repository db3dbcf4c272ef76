// The injected bugs in session reads.
// base/bugs.cc describes the columns.
{"position_not_awaited", "a session read does not wait until its client's position is applied"},
{"position_omits_reads", "the position of a response is below the rows that the node has read"},
{"position_omits_writes", "the position of a response is below the request's own write"},
{"position_omits_errors", "the position of a constraint error is below the row that caused it"},
{"position_omits_replays", "the position of a stored response is below the write that stored it"},
{"unknown_position_reported",
 "a client without a position gets one that no quorum has confirmed since its request"},
{"foreign_position_trusted", "a session read accepts the position of another cluster"},
{"stale_snapshot_not_repeated",
 "the first write after a session read takes the end of the node's log for its snapshot"},
