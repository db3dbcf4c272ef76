// rand(), and the UUIDs of RFC 9562. They follow the request's seed and its stamped time.
#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <cstdint>

#include "base/check.h"
#include "sql/functions/definitions.h"
#include "sql/functions/library.h"
#include "sql/sandbox/functions.h"

namespace lockstep::sql::functions {
namespace {

// SQLite keeps auxiliary data with a negative index until the statement or trigger ends, and shares
// it between calls. Its JSON functions use another such index.
constexpr int kUuidCounterIndex = -9562;

std::uint64_t next_word(sqlite3_context* context) {
  return static_cast<FunctionState*>(sqlite3_user_data(context))->next_random();
}

// Asks the VFS, as 'now' does, which also notes that the statement depends on the time.
std::uint64_t stamped_unix_ms(sqlite3_context* context) {
  constexpr sqlite3_int64 kJulianMsOf1970 = 210'866'760'000'000;
  sqlite3_vfs* vfs = nullptr;
  CHECK(sqlite3_file_control(sqlite3_context_db_handle(context), nullptr, SQLITE_FCNTL_VFS_POINTER,
                             static_cast<void*>(&vfs)) == SQLITE_OK);
  sqlite3_int64 julian_ms = 0;
  vfs->xCurrentTimeInt64(vfs, &julian_ms);
  return static_cast<std::uint64_t>(std::max(julian_ms, kJulianMsOf1970) - kJulianMsOf1970);
}

// Overwrites the bits of the version and of the variant. Django stores a UUID without hyphens.
void return_uuid(Call& call, std::uint64_t version, std::uint64_t high, std::uint64_t low) {
  call.return_text(fmt::format("{:016x}{:016x}", (high & ~0xf000ULL) | (version << 12U),
                               (low & (~0ULL >> 2U)) | (1ULL << 63U)));
}

// A multiple of 2^-53 from 0 up to 1, as Python's random() returns.
void call_rand(sqlite3_context* context, int count, sqlite3_value** /*arguments*/) {
  if (!check_argument_count(context, "rand", count, 0)) return;
  sqlite3_result_double(context, static_cast<double>(next_word(context) >> 11U) * 0x1p-53);
}

void call_uuidv4(sqlite3_context* context, int count, sqlite3_value** arguments) {
  if (!check_argument_count(context, "uuidv4", count, 0)) return;
  Call call(context, arguments);
  const std::uint64_t high = next_word(context);
  return_uuid(call, 4, high, next_word(context));
}

// 48 bits of time, a counter of 42 bits, and 32 random bits (section 6.2, method 1). The time
// stands still during a statement, so the counter orders its UUIDs. It starts below 2^41 and cannot
// wrap.
void call_uuidv7(sqlite3_context* context, int count, sqlite3_value** arguments) {
  if (!check_argument_count(context, "uuidv7", count, 0)) return;
  Call call(context, arguments);
  auto* counter = call.kept<std::uint64_t>(kUuidCounterIndex);
  if (counter == nullptr) {
    counter = call.keep<std::uint64_t>(kUuidCounterIndex);
    if (counter == nullptr) return;
    *counter = next_word(context) >> 23U;
  }
  const std::uint64_t number = (*counter)++;
  return_uuid(call, 7, (stamped_unix_ms(context) << 16U) | (number >> 30U),
              (number << 32U) | (next_word(context) >> 32U));
}

constexpr RandomFunction kRandomFunctions[] = {
    {"rand", &call_rand}, {"uuidv4", &call_uuidv4}, {"uuidv7", &call_uuidv7}};

}  // namespace

std::span<const RandomFunction> random_functions() {
  return kRandomFunctions;
}

}  // namespace lockstep::sql::functions
