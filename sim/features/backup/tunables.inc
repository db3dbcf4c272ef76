// The tunables of this folder's subject. See TunableRow in sim/world/instruments/tables.h.

// Automatic backups, restores and maintenance.
{"backup_poll_interval", milliseconds(20), milliseconds(200)},
{"backup_first_check_delay", milliseconds(1), seconds(1)},
{"backup_retry_min", milliseconds(20), seconds(1)},
{"backup_retry_max", milliseconds(100), seconds(4)},
{"backup_key_search_intervals", 1, 10},
{"backup_key_search_period_max", milliseconds(500), seconds(10)},
{"backup_key_search_retry", milliseconds(100), seconds(10)},
{"backup_key_search_after_rotation", milliseconds(100), seconds(10)},
{"backup_upload_allowance_min", milliseconds(200), seconds(10)},
{"backup_replaced_warning_span", seconds(2), seconds(20)},
{"backup_progress_log_interval", milliseconds(10), seconds(1)},
{"backup_upload_chunk_bytes", 3'000, 64'000},
{"backup_key_samples", 1, 4},
{"restore_earlier_backups_examined", 2, 4},
{"restore_inflate_chunk_bytes", 500, 64'000},
{"restore_poll_interval", milliseconds(10), milliseconds(300)},
{"restore_stall_timeout", milliseconds(400), seconds(5)},
{"restore_lineage_timeout", seconds(2), seconds(10)},
{"auto_restore_chunk_bytes", 3'000, 64'000},
{"maintenance_poll_interval", milliseconds(20), milliseconds(300)},
{"maintenance_follower_skips_after", milliseconds(500), seconds(1)},
{"maintenance_first_save_delay", milliseconds(10), milliseconds(500)},
{"encryption_chunk_bytes", 500, 64'000},

// The key file.
{"key_file_read_interval", milliseconds(100), seconds(1)},
