// The functions of SQLite that this library defines anew. SQLite's own definition of sqlite3_step
// gets the name local_sqlite3_step, and so on. Calls inside SQLite reach those, and never ours.
#pragma once

#define LOCKSTEP_REPLACED_FUNCTIONS(X) \
  X(sqlite3_autovacuum_pages)          \
  X(sqlite3_backup_init)               \
  X(sqlite3_blob_open)                 \
  X(sqlite3_column_count)              \
  X(sqlite3_column_database_name)      \
  X(sqlite3_column_database_name16)    \
  X(sqlite3_column_decltype)           \
  X(sqlite3_column_decltype16)         \
  X(sqlite3_column_name)               \
  X(sqlite3_column_name16)             \
  X(sqlite3_column_origin_name)        \
  X(sqlite3_column_origin_name16)      \
  X(sqlite3_column_table_name)         \
  X(sqlite3_column_table_name16)       \
  X(sqlite3_db_config)                 \
  X(sqlite3_db_filename)               \
  X(sqlite3_db_readonly)               \
  X(sqlite3_deserialize)               \
  X(sqlite3_exec)                      \
  X(sqlite3_file_control)              \
  X(sqlite3_finalize)                  \
  X(sqlite3_get_autocommit)            \
  X(sqlite3_get_table)                 \
  X(sqlite3_interrupt)                 \
  X(sqlite3_limit)                     \
  X(sqlite3_load_extension)            \
  X(sqlite3_open)                      \
  X(sqlite3_open16)                    \
  X(sqlite3_open_v2)                   \
  X(sqlite3_prepare)                   \
  X(sqlite3_prepare16)                 \
  X(sqlite3_prepare16_v2)              \
  X(sqlite3_prepare16_v3)              \
  X(sqlite3_prepare_v2)                \
  X(sqlite3_prepare_v3)                \
  X(sqlite3_reset)                     \
  X(sqlite3_serialize)                 \
  X(sqlite3_set_authorizer)            \
  X(sqlite3_set_last_insert_rowid)     \
  X(sqlite3_sourceid)                  \
  X(sqlite3_step)                      \
  X(sqlite3_stmt_explain)              \
  X(sqlite3_table_column_metadata)     \
  X(sqlite3_txn_state)                 \
  X(sqlite3session_create)
