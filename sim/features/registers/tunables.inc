// The tunables of this folder's subject. See TunableRow in sim/world/instruments/tables.h.

// The write queue.
{"queue_retry_pause", milliseconds(2), milliseconds(200)},
{"queue_retry_pause_max", milliseconds(50), milliseconds(500)},
{"queue_searched_bytes_max", 50, 200},
{"queue_error_bytes_max", 32, 60},
{"queue_execution_failures_max", 1, 3},
{"queue_full_pause", milliseconds(5), milliseconds(100)},
{"queue_reply_offload_bytes", 1, 100},
