// any_value(), and the bitwise aggregate and window functions.
#include <sqlite3.h>

#include <array>
#include <cstddef>
#include <cstdint>

#include "sql/functions/definitions.h"
#include "sql/sandbox/bounded.h"

namespace lockstep::sql::functions {
namespace {

// SQLite fills the state of an aggregate with zeros. With `creates`, null means no memory.
template <typename T>
T* aggregate_state(sqlite3_context* context, bool creates) {
  return static_cast<T*>(sqlite3_aggregate_context(context, creates ? sizeof(T) : 0));
}

struct FirstValue {
  sqlite3_value* copy;
};

void keep_first(sqlite3_context* context, int /*count*/, sqlite3_value** arguments) {
  auto* const first = aggregate_state<FirstValue>(context, true);
  if (first == nullptr) return sqlite3_result_error_nomem(context);
  if (first->copy != nullptr) return;
  const int type = sqlite3_value_type(arguments[0]);
  if ((type == SQLITE_TEXT || type == SQLITE_BLOB) &&
      !charge(context, static_cast<std::uint64_t>(sqlite3_value_bytes(arguments[0]))))
    return;
  first->copy = sqlite3_value_dup(arguments[0]);
  if (first->copy == nullptr) sqlite3_result_error_nomem(context);
}

// SQLite also calls this when the statement ends early.
void return_first(sqlite3_context* context) {
  const auto* const first = aggregate_state<FirstValue>(context, false);
  if (first == nullptr || first->copy == nullptr) return;
  sqlite3_result_value(context, first->copy);
  sqlite3_value_free(first->copy);
}

// A row can leave a window, so the state counts the values that have each bit.
struct BitCounts {
  std::int64_t values;
  std::array<std::int64_t, 64> ones;
};

template <int kDirection>
void count_bits(sqlite3_context* context, int /*count*/, sqlite3_value** arguments) {
  Call call(context, arguments);
  if (call.type(0) == SQLITE_NULL) return;
  if (call.type(0) != SQLITE_INTEGER)
    return report_error(context, static_cast<const Aggregate*>(sqlite3_user_data(context))->name,
                        "argument 1 must have the type INTEGER, but is " + excerpt(call.text(0)));
  auto* const counts = aggregate_state<BitCounts>(context, true);
  if (counts == nullptr) return sqlite3_result_error_nomem(context);
  counts->values += kDirection;
  auto bits = static_cast<std::uint64_t>(sqlite3_value_int64(arguments[0]));
  for (std::size_t bit = 0; bits != 0; ++bit, bits >>= 1U)
    if ((bits & 1U) != 0) counts->ones[bit] += kDirection;
}

bool is_in_all(std::int64_t ones, std::int64_t values) {
  return ones == values;
}
bool is_in_any(std::int64_t ones, std::int64_t /*values*/) {
  return ones > 0;
}
bool is_in_odd_number(std::int64_t ones, std::int64_t /*values*/) {
  return ones % 2 != 0;
}

template <auto kIsSet>
void return_bits(sqlite3_context* context) {
  const auto* const counts = aggregate_state<BitCounts>(context, false);
  if (counts == nullptr || counts->values == 0) return;
  std::uint64_t bits = 0;
  for (std::size_t bit = 0; bit < counts->ones.size(); ++bit)
    if (kIsSet(counts->ones[bit], counts->values)) bits |= std::uint64_t{1} << bit;
  sqlite3_result_int64(context, static_cast<sqlite3_int64>(bits));
}

constexpr Aggregate kAggregates[] = {
    {"any_value", &keep_first, &return_first},
    {"bit_and", &count_bits<1>, &return_bits<&is_in_all>, &count_bits<-1>},
    {"bit_or", &count_bits<1>, &return_bits<&is_in_any>, &count_bits<-1>},
    {"bit_xor", &count_bits<1>, &return_bits<&is_in_odd_number>, &count_bits<-1>}};

}  // namespace

std::span<const Aggregate> aggregates() {
  return kAggregates;
}

}  // namespace lockstep::sql::functions
