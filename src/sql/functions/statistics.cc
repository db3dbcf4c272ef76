// Variance and standard deviation, as aggregate and window functions. They skip NULL.
#include <sqlite3.h>

#include <optional>
#include <type_traits>

#include "sql/functions/definitions.h"
#include "sql/functions/exact_variance.h"
#include "sql/functions/library.h"

namespace lockstep::sql::functions {
namespace {

static_assert(std::is_trivially_default_constructible_v<ExactVariance>);

constexpr Statistic kStatistics[] = {
    {.name = "var_pop", .is_of_sample = false, .is_deviation = false},
    {.name = "var_samp", .is_of_sample = true, .is_deviation = false},
    {.name = "stddev_pop", .is_of_sample = false, .is_deviation = true},
    {.name = "stddev_samp", .is_of_sample = true, .is_deviation = true}};

const Statistic& statistic_of(sqlite3_context* context) {
  return *static_cast<const Statistic*>(sqlite3_user_data(context));
}

void update_statistic(sqlite3_context* context, int count, sqlite3_value** arguments,
                      int direction) {
  const char* const name = statistic_of(context).name;
  if (!check_argument_count(context, name, count, 1)) return;
  Call call(context, arguments);
  if (call.type(0) == SQLITE_NULL) return;
  const Result<double> value = call.real(0);
  if (!value) return report_error(context, name, value.error().text);
  auto* const set =
      static_cast<ExactVariance*>(sqlite3_aggregate_context(context, sizeof(ExactVariance)));
  if (set == nullptr) return sqlite3_result_error_nomem(context);
  if (call.is_integer(0))
    set->include(*call.integer(0), direction);
  else
    set->include(*value, direction);
}

}  // namespace

std::span<const Statistic> statistics() {
  return kStatistics;
}

void add_to_statistic(sqlite3_context* context, int count, sqlite3_value** arguments) {
  update_statistic(context, count, arguments, 1);
}

void remove_from_statistic(sqlite3_context* context, int count, sqlite3_value** arguments) {
  update_statistic(context, count, arguments, -1);
}

void return_statistic(sqlite3_context* context) {
  const auto* const set = static_cast<ExactVariance*>(sqlite3_aggregate_context(context, 0));
  if (set == nullptr) return;
  const Statistic& statistic = statistic_of(context);
  const std::optional<double> value = statistic.is_deviation
                                          ? set->deviation(statistic.is_of_sample)
                                          : set->variance(statistic.is_of_sample);
  if (value) sqlite3_result_double(context, *value);
}

}  // namespace lockstep::sql::functions
