#include "sql/limits/memory.h"

#include <sqlite3.h>

#include <cstdlib>

#include "base/check.h"
#include "base/no_memory.h"
#include "sql/limits/cache_loan.h"
#include "sql/limits/large_buffers.h"
#include "sql/limits/meter.h"
#include "sql/limits/per_thread.h"
#include "sql/util/vfs_locks.h"

namespace lockstep::sql {
namespace {

// SQLite has one allocator for the process, and one kind of page cache.
struct Watch {
  sqlite3_pcache_methods2 caches{};  // SQLite's own
  SharedWord<std::uint64_t> refused = 0;
};

Watch& watch() {
  static Watch of_process;
  return of_process;
}

// Before each piece of memory.
struct Header {
  std::uint32_t bytes;
  std::uint32_t mark;  // the meter's that counts it; 0: nobody's
};

Header* header_of(void* memory) {
  return static_cast<Header*>(memory) - 1;
}

void* memory_of(Header* header) {
  return header == nullptr ? nullptr : header + 1;
}

// A query is told that there is none, and tells its client; an entry has nobody to tell.
Header* ask_machine(Header* old, std::uint32_t bytes) {
  const std::size_t size = sizeof(Header) + bytes;
  void* const got = old == nullptr ? std::malloc(size) : std::realloc(old, size);
  if (got != nullptr) {
    note_new_buffer(got, size);
    return static_cast<Header*>(got);
  }
  const Meter* const meter = Meter::in_force();
  if (meter != nullptr && meter->is_of_read()) return nullptr;
  allocation_refused(size);
  ++watch().refused;
  return nullptr;
}

// The meter that counts this piece now; nullptr: none does.
Meter* meter_of(const Header& header) {
  Meter* const meter = Meter::in_force();
  return meter != nullptr && header.mark == meter->mark() ? meter : nullptr;
}

void* allocate(int bytes) {
  if (bytes > kAllocationBytesMax) return nullptr;
  const auto size = static_cast<std::uint32_t>(bytes);
  Meter* const meter = Meter::in_force();
  if (meter != nullptr && !meter->has_stack()) return nullptr;
  const bool counts = meter != nullptr && meter->is_armed();
  if (counts && !meter->take(size)) return nullptr;
  auto* const header = ask_machine(nullptr, size);
  if (header != nullptr)
    *header = {.bytes = size, .mark = counts ? meter->mark() : 0};
  else if (counts)
    meter->give_back(size);
  return memory_of(header);
}

void release(void* memory) {
  if (memory == nullptr) return;
  Header* const header = header_of(memory);
  if (Meter* const meter = meter_of(*header)) meter->give_back(header->bytes);
  std::free(header);
}

// What was counted is counted at its new size; what was not is not.
void* reallocate(void* memory, int bytes) {
  if (bytes > kAllocationBytesMax) return nullptr;
  const auto size = static_cast<std::uint32_t>(bytes);
  Header* const header = header_of(memory);
  const std::uint32_t before = header->bytes;
  Meter* const meter = meter_of(*header);
  if (meter != nullptr && !meter->resize(before, size)) return nullptr;
  auto* const moved = ask_machine(header, size);
  if (moved != nullptr)
    moved->bytes = size;
  else if (meter != nullptr)
    meter->resized_back(size, before);
  return memory_of(moved);
}

int size_of(void* memory) {
  return static_cast<int>(header_of(memory)->bytes);
}

int round_up(int bytes) {
  return (bytes + 7) & ~7;
}

int begin(void*) {
  return SQLITE_OK;
}

void end(void*) {}

constexpr sqlite3_mem_methods kMemoryMethods{.xMalloc = &allocate,
                                             .xFree = &release,
                                             .xRealloc = &reallocate,
                                             .xSize = &size_of,
                                             .xRoundup = &round_up,
                                             .xInit = &begin,
                                             .xShutdown = &end,
                                             .pAppData = nullptr};

sqlite3_pcache_page* fetch_page(sqlite3_pcache* cache, unsigned key, int create) {
  Meter* const meter = Meter::in_force();
  if (meter == nullptr || !meter->leaves_out(cache))
    return watch().caches.xFetch(cache, key, create);
  if (create != 0) meter->count_page();
  const ArmedScope disarmed(*meter, false);
  sqlite3_pcache_page* const page = watch().caches.xFetch(cache, key, create);
  // SQLite itself recognises a new page by the null pointer at the start of its extra bytes.
  const bool is_miss = page != nullptr && *static_cast<void**>(page->pExtra) == nullptr;
  if (CacheLoan* const loan = meter->loan(); is_miss && loan != nullptr && loan->note_miss(key))
    resize_cache(cache, loan->pages());
  return page;
}

sqlite3_pcache*& first_shrunk_cache() {
  return per_thread<sqlite3_pcache>();
}

void shrink_cache(sqlite3_pcache* cache) {
  if (first_shrunk_cache() == nullptr) first_shrunk_cache() = cache;
  watch().caches.xShrink(cache);
}

}  // namespace

// SQLite has no call that returns the cache, but it shrinks the main file's first.
sqlite3_pcache* main_cache_of(sqlite3* db) {
  first_shrunk_cache() = nullptr;
  sqlite3_db_release_memory(db);
  return first_shrunk_cache();
}

void resize_cache(sqlite3_pcache* cache, std::uint32_t pages) {
  watch().caches.xCachesize(cache, static_cast<int>(pages));
}

void watch_allocations() {
  CHECK(sqlite3_config(SQLITE_CONFIG_MALLOC, &kMemoryMethods) == SQLITE_OK);
  // Otherwise every allocation takes a mutex.
  if (sqlite3_compileoption_used("DEFAULT_MEMSTATUS=0") == 0)
    CHECK(sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0) == SQLITE_OK);
  CHECK(sqlite3_config(SQLITE_CONFIG_GETPCACHE2, &watch().caches) == SQLITE_OK);
  sqlite3_pcache_methods2 watched = watch().caches;
  watched.xFetch = &fetch_page;
  watched.xShrink = &shrink_cache;
  CHECK(sqlite3_config(SQLITE_CONFIG_PCACHE2, &watched) == SQLITE_OK);
}

std::uint64_t refused_allocations() {
  return watch().refused;
}

}  // namespace lockstep::sql
