// Searching text, as SQLite's functions do it byte for byte, in time that does not multiply: what
// SQLite does in so many steps as haystack times needle is done here in their sum, or given up
// after a number of steps that the arguments alone decide. Pure functions; text is UTF-8, right or
// wrong, as it is.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sql {

// Steps of a function's own; past `left` it gives up.
class Work {
 public:
  explicit Work(std::uint64_t max) : max_(max) {}
  [[nodiscard]] bool spend(std::uint64_t steps) { return (done_ += steps) <= max_; }
  [[nodiscard]] std::uint64_t done() const { return done_; }

 private:
  std::uint64_t max_;
  std::uint64_t done_ = 0;
};

// instr(): the place of `needle` in `haystack` in characters (text) or bytes, from 1; 0: nowhere.
// In text a character never begins with a continuation byte, but for the first.
// Precondition: `needle` is not empty.
std::int64_t place_of(std::string_view haystack, std::string_view needle, bool text);

// replace(): nullopt if the result would be longer than `bytes_max`. Precondition: `from` is not
// empty.
std::optional<std::string> replaced(std::string_view text, std::string_view from,
                                    std::string_view to, std::size_t bytes_max);

// What LIKE and GLOB differ in. The first four are SQLite's own (struct compareInfo).
struct Wildcards {
  unsigned char all = 0;     // any number of characters; 0: none is
  unsigned char one = 0;     // any one character; 0: none is
  unsigned char set = 0;     // begins a set of characters; 0: there are none
  unsigned char fold = 0;    // not 0: ASCII letters match both cases
  std::uint32_t escape = 0;  // makes the character after it itself; 0: none does
};
// nullopt: given up. Both end at their first NUL and are terminated by one.
std::optional<bool> matches(const char* pattern, const char* text, const Wildcards& wildcards,
                            Work& work);

enum class Side : std::uint8_t { left = 1, right = 2, both = 3 };
// trim() and its like: what is left of `text`. nullopt: given up. `set` ends at its first NUL.
std::optional<std::string_view> trimmed(std::string_view text, const char* set, Side side,
                                        Work& work);

// unhex() with characters to pass over. nullopt: it is not hexadecimal. Ends at its first NUL.
std::optional<std::string> unhexed(const char* hex, std::string_view passed);

// The characters of one ESCAPE; nullopt unless it is exactly one.
std::optional<std::uint32_t> single_character(const char* text);

}  // namespace lockstep::sql
