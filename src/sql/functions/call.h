// One call of a scalar SQL function: its arguments, its result, and what it keeps between rows.
#pragma once

#include <sqlite3.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::sql::functions {

class Call {
 public:
  Call(sqlite3_context* context, sqlite3_value** arguments)
      : context_(context), arguments_(arguments) {}

  [[nodiscard]] sqlite3_context* context() const { return context_; }
  [[nodiscard]] sqlite3_value* value(int index) const { return arguments_[index]; }
  [[nodiscard]] int type(int index) const { return sqlite3_value_type(arguments_[index]); }
  // The bytes of a blob, or else UTF-8. A REAL is written as Python writes it, so the connection's
  // number of digits has no effect. The view lasts as long as the call.
  std::string_view text(int index);
  // These accept text that spells such a number, and fail for any other value.
  Result<std::int64_t> integer(int index);
  Result<double> real(int index);
  // Whether integer() would succeed without converting a REAL.
  bool is_integer(int index);

  void return_integer(std::int64_t value) { sqlite3_result_int64(context_, value); }
  void return_real(double value) { sqlite3_result_double(context_, value); }
  void return_text(std::string_view value);
  // Charges for a result of this size, and allocates it. If this returns null, the call has failed.
  char* allocate_result(std::uint64_t bytes);
  // Takes over what allocate_result() returned.
  void return_allocated(char* memory, std::uint64_t bytes, bool is_blob);

  // What keep() made for this argument at an earlier row, if the argument is constant; or null.
  template <typename T>
  [[nodiscard]] T* kept(int index) const {
    return static_cast<T*>(sqlite3_get_auxdata(context_, index));
  }
  // Makes a T in the statement's memory, which lasts at least as long as the call. If this returns
  // null, the call has failed.
  template <typename T>
  T* keep(int index) {
    if (void* const memory = sqlite3_malloc64(sizeof(T)); memory != nullptr) {
      sqlite3_set_auxdata(context_, index, new (memory) T, [](void* object) {
        static_cast<T*>(object)->~T();
        sqlite3_free(object);
      });
      if (T* const object = kept<T>(index)) return object;
    }
    sqlite3_result_error_nomem(context_);
    return nullptr;
  }

 private:
  static constexpr std::size_t kArgumentsMax = 4;

  sqlite3_context* const context_;
  sqlite3_value** const arguments_;
  std::array<std::string, kArgumentsMax> real_texts_;
};

// Fails the call with "name(): text".
void report_error(sqlite3_context* context, const char* name, std::string_view text);
// The start of a user's value in quotes, as printable ASCII, for an error message.
std::string excerpt(std::string_view value);

}  // namespace lockstep::sql::functions
