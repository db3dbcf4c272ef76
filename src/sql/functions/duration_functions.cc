// Django's functions for arithmetic with dates and durations. A duration is an integer number of
// microseconds.
#include <fmt/format.h>

#include <bit>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sql/functions/calendar.h"
#include "sql/functions/definitions.h"

namespace lockstep::sql::functions {
namespace {

// As Python writes a timedelta, such as "-1 day, 23:00:00".
std::string format_duration(__int128 micros) {
  const __int128 days = floor_divide(micros, kMicrosPerDay);
  std::string text = format_time_of_day(static_cast<std::int64_t>(micros - days * kMicrosPerDay));
  if (text.starts_with('0')) text.erase(0, 1);
  if (days == 0) return text;
  return fmt::format("{} day{}, {}", static_cast<std::int64_t>(days),
                     days == 1 || days == -1 ? "" : "s", text);
}

// A date without a time moves by the duration's whole days, which are rounded down first.
Status return_shifted(Call& call, Moment moment, std::int64_t duration, int sign) {
  const __int128 micros =
      moment.has_time ? duration : __int128{floor_divide(duration, kMicrosPerDay)} * kMicrosPerDay;
  TRY_ASSIGN(const Moment shifted, add_micros(moment, sign * micros));
  call.return_text(format_moment(shifted));
  return {};
}

struct Operand {
  std::optional<std::int64_t> duration;
  std::optional<Moment> moment;
};

Operand operand_of(Call& call, int index) {
  Operand operand;
  if (call.type(index) == SQLITE_INTEGER) operand.duration = *call.integer(index);
  if (call.type(index) == SQLITE_TEXT) operand.moment = parse_moment(call.text(index));
  return operand;
}

Status add_operands(Call& call, int sign) {
  const Operand left = operand_of(call, 1);
  const Operand right = operand_of(call, 2);
  if (left.moment && right.duration)
    return return_shifted(call, *left.moment, *right.duration, sign);
  if (left.duration && right.moment && sign > 0)
    return return_shifted(call, *right.moment, *left.duration, sign);
  if (left.duration && right.duration)
    call.return_text(format_duration(*left.duration + sign * __int128{*right.duration}));
  if (left.moment && right.moment && sign < 0)
    call.return_text(format_duration(left.moment->micros - right.moment->micros));
  return {};
}

Status multiply_operands(Call& call) {
  TRY_ASSIGN(const double left, call.real(1));
  TRY_ASSIGN(const double right, call.real(2));
  if (!call.is_integer(1) || !call.is_integer(2)) {
    call.return_real(left * right);
    return {};
  }
  std::int64_t product = 0;
  if (__builtin_mul_overflow(*call.integer(1), *call.integer(2), &product))
    return fail(Errc::invalid, fmt::format("the product of {} and {} does not fit in 64 bits",
                                           *call.integer(1), *call.integer(2)));
  call.return_integer(product);
  return {};
}

// The magnitude of the quotient, rounded once. Converting operands beyond 2^53 would round them
// too.
double exact_quotient(std::int64_t dividend, std::int64_t divisor) {
  const auto magnitude = [](std::int64_t value) {
    return value < 0 ? -static_cast<std::uint64_t>(value) : static_cast<std::uint64_t>(value);
  };
  if (dividend == 0) return 0;
  const int shift = 64 + std::countl_zero(magnitude(dividend));
  const auto scaled = static_cast<unsigned __int128>(magnitude(dividend)) << shift;
  const unsigned is_inexact = scaled % magnitude(divisor) != 0 ? 1 : 0;
  return std::ldexp(static_cast<double>(scaled / magnitude(divisor) | is_inexact), -shift);
}

Status divide_operands(Call& call) {
  TRY_ASSIGN(const double left, call.real(1));
  TRY_ASSIGN(const double right, call.real(2));
  if (right == 0) return fail(Errc::invalid, "division by zero");
  double quotient = left / right;
  if (call.is_integer(1) && call.is_integer(2))
    quotient = std::copysign(exact_quotient(*call.integer(1), *call.integer(2)), quotient);
  call.return_real(quotient);
  return {};
}

Status format_dtdelta(Call& call) {
  std::string_view operation = call.text(0);
  while (operation.starts_with(' ')) operation.remove_prefix(1);
  while (operation.ends_with(' ')) operation.remove_suffix(1);
  if (operation == "+") return add_operands(call, 1);
  if (operation == "-") return add_operands(call, -1);
  if (operation == "*") return multiply_operands(call);
  if (operation == "/") return divide_operands(call);
  return fail(Errc::invalid,
              fmt::format("argument 1 is {}, but must be one of + - * /", excerpt(operation)));
}

Status unreadable_operand(Call& call, int index, std::string_view expected) {
  return fail(Errc::invalid, fmt::format("argument {} must have the form {}, but is {}", index + 1,
                                         expected, excerpt(call.text(index))));
}

Status time_diff(Call& call) {
  const auto left = parse_time_of_day(call.text(0));
  const auto right = parse_time_of_day(call.text(1));
  if (!left || !right) return unreadable_operand(call, left ? 1 : 0, "HH:MM:SS[.F]");
  call.return_integer(*left - *right);
  return {};
}

Status timestamp_diff(Call& call) {
  const auto left = parse_moment(call.text(0));
  const auto right = parse_moment(call.text(1));
  if (!left || !right) return unreadable_operand(call, left ? 1 : 0, "YYYY-MM-DD[ HH:MM:SS[.F]]");
  call.return_integer(left->micros - right->micros);
  return {};
}

constexpr Scalar kDurationFunctions[] = {{"django_format_dtdelta", 3, &format_dtdelta},
                                         {"django_time_diff", 2, &time_diff},
                                         {"django_timestamp_diff", 2, &timestamp_diff}};

}  // namespace

std::span<const Scalar> duration_functions() {
  return kDurationFunctions;
}

}  // namespace lockstep::sql::functions
