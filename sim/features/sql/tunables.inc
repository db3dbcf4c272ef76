// The tunables of this folder's subject. See TunableRow in sim/world/instruments/tables.h.

// Forwarding, batches and applying.
{"forward_report_interval", milliseconds(20), milliseconds(200)},
{"forward_sender_timeout", milliseconds(200), seconds(2)},
{"forwarded_requests_max", 2, 16},
{"attempt_settle_delay", milliseconds(1), milliseconds(200)},
{"attempt_settle_interval", milliseconds(20), milliseconds(500)},
{"receipt_reply_wait", microseconds(100), milliseconds(100)},
{"empty_receipt_reply_wait", milliseconds(1), milliseconds(500)},
{"seen_request_ids", 2, 32},
{"seen_incarnations_max", 1, 4},
{"batch_gather_tasks", 0, 3},
{"batch_writes_min", 1, 4},
{"listed_writes_max", 1, 3},
{"worker_rendered_values_min", 0, 2},
{"batch_time_max", microseconds(100), milliseconds(200)},
{"slow_write_time", milliseconds(1), milliseconds(50)},
{"unapplied_bytes_max", 4'000, 100'000},
{"unapplied_entries_max", 1, 4},
{"receipt_result_bytes_max", 1, 300},
{"apply_full_disk_pause", milliseconds(20), milliseconds(500)},
{"apply_gather_entries", 1, 4},
{"apply_expects_readers", milliseconds(1), seconds(1)},

// Statements and idempotency keys.
{"cached_statements_max", 2, 16},
{"statement_statistics_max", 16, 40},
{"cached_statement_text_max", 60, 200},
{"cached_statement_bytes_max", 3'000, 12'000},
{"stored_response_bytes_max", 300, 1'500,
 [](const Swarm& swarm) {
   return swarm.hrana_clients && !swarm.loads && !swarm.draws(Act::interactive_lists);
 }},
{"keys_expired_at_once", 2, 8},
{"read_apply_timeout", milliseconds(200), seconds(3)},
{"request_read_timeout", milliseconds(100), milliseconds(200)},
{"gunzip_chunk_bytes", 512, 8'192},
