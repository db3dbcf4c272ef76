// A Script is one transaction of the drill, with what its client has seen of it. Each row that it
// stores has the time, and a key that no repeat changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "base/time.h"

namespace lockstep::sim::fixed_time {

// Each statement ends with a comment that has this text and the number of its script.
inline constexpr std::string_view kScriptTag = "/* script ";

struct Script {
  enum class Begin : std::uint8_t { deferred, immediate, exclusive };
  struct Step {
    // The first three store a row, and differ in what reads the clock.
    enum class Kind : std::uint8_t { expression, column_default, trigger, query, without_clock };
    Kind kind = Kind::query;
    std::optional<TimePoint> called = {};
    std::optional<std::int64_t> seen = {};  // The time that a query has returned.

    [[nodiscard]] bool stores_row() const { return kind <= Kind::trigger; }
  };
  enum class End : std::uint8_t { no_effect, committed, unknown };

  std::size_t number = 0;
  bool wants_fixed_time = false;
  bool has_temp_table = false;  // Its stream has one, so that even its queries run on the writer.
  Begin begin = Begin::exclusive;
  std::vector<Step> steps = {};

  TimePoint began = {};
  Term term = {};  // Of the last committed entry when it began.
  TimePoint commit_called = {};
  TimePoint ended = {};
  End end = End::no_effect;

  // Whether the manual promises one time to the first `count` steps.
  [[nodiscard]] bool has_one_time(std::size_t count) const;
  // BEGIN, a statement for each step, and COMMIT.
  [[nodiscard]] std::vector<std::string> statements() const;
};

// Each is at the position of its number.
using Scripts = std::deque<Script>;

// The statements are idempotent.
std::vector<std::string> script_schema();
Script draw_script(Rng& rng, std::size_t number);

}  // namespace lockstep::sim::fixed_time
