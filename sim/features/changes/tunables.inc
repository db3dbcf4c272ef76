// The tunables of this folder's subject. See TunableRow in sim/world/instruments/tables.h.

// The change feed and the webhook.
{"feed_read_pause", milliseconds(2), milliseconds(100)},
{"feed_inline_render_bytes", 16, 4'000},
{"feed_page_bytes", 100, 8'000},
{"feed_heartbeat_interval", milliseconds(50), seconds(2)},
{"feed_start_timeout", milliseconds(100), seconds(3)},
{"feed_catch_up_timeout", milliseconds(50), seconds(5)},
{"webhook_leadership_poll", milliseconds(30), milliseconds(500)},
{"webhook_warning_interval", milliseconds(100), seconds(2)},
{"webhook_group_parts", 1, 4},
{"webhook_batch_bytes", 300, 20'000},
{"webhook_batches_per_increase", 1, 10},
{"change_log_removal_bytes", 100, 8'000},
{"change_log_slack_divisor", 4, 64},
{"change_log_slack_bytes", 200, 16'000},
{"change_log_quota_divisor", 8, 64},
