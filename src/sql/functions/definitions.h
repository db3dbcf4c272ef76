// The tables from which install_library() defines the functions, one for each source file.
#pragma once

#include <span>

#include "base/result.h"
#include "sql/functions/call.h"

namespace lockstep::sql::functions {

struct Scalar {
  const char* name;
  int arguments;
  // A failure becomes the statement's error. The result is NULL unless this sets another.
  Status (*run)(Call& call);
  // How many of the last arguments may be NULL. If any other is, the result is NULL.
  int nullable = 0;
  // Otherwise the bytes of all arguments are charged to the statement before each call.
  bool charges_itself = false;
};

std::span<const Scalar> date_functions();
std::span<const Scalar> duration_functions();
std::span<const Scalar> number_functions();
std::span<const Scalar> text_functions();
std::span<const Scalar> regexp_functions();
std::span<const Scalar> vector_functions();

using Callback = void (*)(sqlite3_context* context, int count, sqlite3_value** arguments);

// A scalar function whose user data is the connection's FunctionState.
struct RandomFunction {
  const char* name;
  Callback run;
};

std::span<const RandomFunction> random_functions();

// An aggregate of one argument. It is the user data of its callbacks.
struct Aggregate {
  const char* name;
  Callback add;
  void (*finish)(sqlite3_context* context);
  // With this it is also a window function, and `finish` leaves the state unchanged.
  Callback remove = nullptr;
};

std::span<const Aggregate> aggregates();

// An aggregate and window function. It is the user data of the three callbacks below.
struct Statistic {
  const char* name;
  bool is_of_sample;
  bool is_deviation;
};

std::span<const Statistic> statistics();
void add_to_statistic(sqlite3_context* context, int count, sqlite3_value** arguments);
void remove_from_statistic(sqlite3_context* context, int count, sqlite3_value** arguments);
void return_statistic(sqlite3_context* context);

}  // namespace lockstep::sql::functions
