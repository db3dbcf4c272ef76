#include "sql/sandbox/functions.h"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <bit>

#include "base/bugs.h"
#include "sql/sandbox/bounded.h"

namespace lockstep::sql {
namespace {

FunctionState& state_of(sqlite3_context* context) {
  return *static_cast<FunctionState*>(sqlite3_user_data(context));
}

void random(sqlite3_context* context, int, sqlite3_value**) {
  sqlite3_result_int64(context, static_cast<sqlite3_int64>(state_of(context).next_random()));
}

void randomblob(sqlite3_context* context, int, sqlite3_value** arguments) {
  const sqlite3_int64 size = std::max<sqlite3_int64>(1, sqlite3_value_int64(arguments[0]));
  const int limit = sqlite3_limit(sqlite3_context_db_handle(context), SQLITE_LIMIT_LENGTH, -1);
  if (size > limit) return sqlite3_result_error_toobig(context);
  if (!charge(context, static_cast<std::uint64_t>(size))) return;
  auto* const bytes =
      static_cast<unsigned char*>(sqlite3_malloc64(static_cast<sqlite3_uint64>(size)));
  if (bytes == nullptr) return sqlite3_result_error_nomem(context);
  std::uint64_t word = 0;
  for (sqlite3_int64 i = 0; i < size; ++i, word >>= 8) {
    if (i % 8 == 0) word = state_of(context).next_random();
    bytes[i] = static_cast<unsigned char>(word & 0xff);
  }
  sqlite3_result_blob64(context, bytes, static_cast<sqlite3_uint64>(size), &sqlite3_free);
}

void total_changes(sqlite3_context* context, int, sqlite3_value**) {
  sqlite3_result_int64(context,
                       state_of(context).total_changes(sqlite3_context_db_handle(context)));
}

}  // namespace

void FunctionState::begin(sqlite3* db, const wire::Command& command, std::int64_t earlier_changes) {
  seed_ = command.seed;
  words_drawn_ = 0;
  changes_offset_ = earlier_changes - sqlite3_total_changes64(db);
  if (LOCKSTEP_BUG(total_changes_shared)) changes_offset_ = 0;
  old_generator_.reset();
  if (command.has_old_seed) old_generator_.emplace(command.seed.low);
}

std::uint64_t FunctionState::next_random() {
  if (asked_ != nullptr) *asked_ = true;
  if (old_generator_) return old_generator_->next();
  static_assert(std::endian::native == std::endian::little);
  const auto number = std::bit_cast<std::array<char, sizeof words_drawn_>>(words_drawn_++);
  return siphash(seed_, {number.data(), number.size()});
}

// Release 0.1.0 counted nothing.
std::int64_t FunctionState::total_changes(sqlite3* db) const {
  return old_generator_ ? 0 : changes_offset_ + sqlite3_total_changes64(db);
}

int install_functions(sqlite3* db, FunctionState& state) {
  // Innocuous as the built-in ones are; never deterministic, or calls would be folded into one.
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_INNOCUOUS;
  const auto install = [&](const char* name, int arguments, auto function) {
    return sqlite3_create_function_v2(db, name, arguments, kFlags, &state, function, nullptr,
                                      nullptr, nullptr);
  };
  if (const int code = install("random", 0, &random); code != SQLITE_OK) return code;
  if (const int code = install("randomblob", 1, &randomblob); code != SQLITE_OK) return code;
  return install("total_changes", 0, &total_changes);
}

}  // namespace lockstep::sql
