// The two mathematical functions that Django uses and SQLite lacks.
#include <cmath>
#include <cstdint>

#include "sql/functions/definitions.h"

namespace lockstep::sql::functions {
namespace {

Status exclusive_or(Call& call) {
  TRY_ASSIGN(const std::int64_t left, call.integer(0));
  TRY_ASSIGN(const std::int64_t right, call.integer(1));
  call.return_integer(left ^ right);
  return {};
}

Status cotangent(Call& call) {
  TRY_ASSIGN(const double angle, call.real(0));
  if (angle == 0) return fail(Errc::invalid, "the cotangent of 0 is undefined");
  call.return_real(1 / std::tan(angle));
  return {};
}

constexpr Scalar kNumberFunctions[] = {{"bitxor", 2, &exclusive_or}, {"cot", 1, &cotangent}};

}  // namespace

std::span<const Scalar> number_functions() {
  return kNumberFunctions;
}

}  // namespace lockstep::sql::functions
