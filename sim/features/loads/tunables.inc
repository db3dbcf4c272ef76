// The tunables of this folder's subject. See TunableRow in sim/world/instruments/tables.h.

// Backups and loads on request, and undo.
{"backup_stream_chunk_bytes", 4'000, 32'000},
{"dump_chunk_bytes", 200, 8'000},
{"load_full_check_bytes", 8'000, 200'000},
{"load_write_chunk_bytes", 1'000, 64'000},
{"load_pages_per_step", 1, 16},
{"upload_memory_pages", 1, 16},
{"import_copy_chunk_bytes", 1'000, 16'000},
{"undo_copy_chunk_bytes", 1'000, 16'000},
{"undo_rows_per_statement", 1, 8},
{"undo_bytes_per_statement", 16, 2'000},
{"undo_script_chunk_bytes", 16, 4'000},
{"undo_steps_per_report", 50, 2'000},

// Uploads.
{"upload_reorder_wait", milliseconds(1), milliseconds(100)},
{"upload_window_max", 1, 4},
{"upload_first_chunk_bytes", 100, 4'000},
{"upload_window_growth_chunks", 1, 4},
{"upload_retry_pause", milliseconds(10), milliseconds(300)},
{"upload_age_interval", milliseconds(300), seconds(1)},
