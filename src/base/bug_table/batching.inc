// The injected bugs in the writes of streams that share a batch.
// base/bugs.cc describes the columns.
{"batched_counters_shared",
 "a statement in a batch sees the last_insert_rowid() of the write before it"},
{"batched_settings_ignored",
 "a statement in a batch runs without its stream's foreign_keys and other PRAGMAs"},
{"batched_rollback_ignored",
 "a statement that rolls back takes the earlier writes of its batch with it"},
{"batched_key_not_stored", "a statement in a batch commits without its idempotency key"},
{"batched_receipt_omitted",
 "a statement in a batch has no receipt, so it runs again when its reply is lost"},
{"undecided_batch_sent_again", "a statement in a batch that may still commit is sent again"},
{"stored_outcome_lacks_rowid", "a repeated request gets another last_insert_rowid than at first"},
