// SQLite's memory, watched. SQLite says "out of memory" for two reasons: the machine gave none, or
// the request is beyond what SQLite may ask a machine for, as of json_array() over long values. The
// second follows from a statement and its data alone.
#pragma once

#include <cstdint>

struct sqlite3;
struct sqlite3_pcache;

namespace lockstep::sql {

// The largest piece of memory that SQLite gets, many times the largest value. Its own bound is 2
// GiB less a little: short of that its modules add up lengths in an int that overflows, as
// snippet() of FTS4 does, and then write where they should not.
inline constexpr int kAllocationBytesMax = 1 << 30;

// Once per process, before SQLite is initialised.
void watch_allocations();
// How often so far the machine refused SQLite memory, on any lane, but for reads, which say so
// themselves.
std::uint64_t refused_allocations();
// The page cache of the connection's main file, for Meter::leave_out(). This empties the cache, so
// call it once, when SQLite has read the file's page size.
sqlite3_pcache* main_cache_of(sqlite3* db);
// Unlike PRAGMA cache_size, this works inside a statement, and leaves the memory of sorts as it is.
void resize_cache(sqlite3_pcache* cache, std::uint32_t pages);

}  // namespace lockstep::sql
