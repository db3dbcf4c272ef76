// The tunables of this folder's subject. See TunableRow in sim/world/instruments/tables.h.

// Graceful stop.
{"stop_quiet_period", milliseconds(10), milliseconds(400)},
{"stop_leader_poll", milliseconds(1), milliseconds(100)},
{"stop_condition_poll", milliseconds(1), milliseconds(100)},
{"stop_transfer_pause", milliseconds(5), milliseconds(500)},
{"stop_leave_attempts", 1, 5},
{"stop_leave_pause", milliseconds(10), seconds(1)},
{"stop_leave_response_timeout", milliseconds(20), seconds(5)},
{"stop_leave_timeout", milliseconds(50), seconds(10)},
{"stop_quiet_timeout", milliseconds(20), milliseconds(500)},
{"stop_transactions_timeout", milliseconds(50), seconds(10)},
{"stop_idle_transaction_age", milliseconds(20), seconds(2)},
{"stop_transfer_timeout", milliseconds(20), seconds(2)},
{"stop_drain_timeout", milliseconds(5), seconds(1)},
{"stop_snapshot_timeout", milliseconds(1), seconds(5)},
{"stop_queue_timeout", milliseconds(10), seconds(5)},

// The rest of the life cycle.
{"reopen_full_disk_pause", milliseconds(50), seconds(2)},
{"recovery_poll_interval", milliseconds(10), milliseconds(100)},
{"member_check_interval", milliseconds(150), seconds(4)},

// Bootstrap and discovery. The delays that keep two clusters from forming are not shortened.
{"bootstrap_request_interval", milliseconds(50), milliseconds(400)},
{"bootstrap_reply_lifetime", milliseconds(800), seconds(2)},
{"bootstrap_log_interval", milliseconds(500), seconds(10)},
{"dns_request_interval", milliseconds(100), milliseconds(400)},
{"dns_startup_check", milliseconds(200), seconds(2)},
{"leader_key_check_interval", milliseconds(100), milliseconds(400)},
{"leader_key_log_interval", seconds(1), seconds(10)},
{"leader_key_request_pause", milliseconds(100), seconds(1)},
{"leader_key_republish_interval", seconds(1), seconds(10)},
