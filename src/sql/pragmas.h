// Settings of our connections that rqlite's users look for on GET /status, as SQLite names them.
#pragma once

namespace lockstep::sql {

struct Pragmas {
  int busy_timeout;        // in milliseconds of waiting for another connection's lock
  int wal_autocheckpoint;  // in pages; nothing to a reader, which keeps the default
};

// Checkpoints have their own connection and their own time.
inline constexpr Pragmas kWriterPragmas{.busy_timeout = 5'000, .wal_autocheckpoint = 0};
inline constexpr Pragmas kReaderPragmas{.busy_timeout = 5'000, .wal_autocheckpoint = 1'000};

}  // namespace lockstep::sql
