// Keeps one response within its size limit and the node's memory budget. Event-loop thread only,
// except for the functions that return a Failure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/hrana/failure.h"
#include "api/http/options.h"
#include "base/instruments.h"

namespace lockstep::api::hrana {

// A statement whose result would make the response longer than this fails.
inline constexpr Tunable<std::size_t> kResponseBytesMax{"hrana_response_bytes_max", 64U << 20U};
// A result or an error this short is never refused, so the outcome of a COMMIT is always told.
inline constexpr std::size_t kShortResultBytes = 256;

inline Failure result_too_large() {
  return failure(kResponseTooLarge,
                 "the statement was executed, but its result would make the response longer than " +
                     size_text(kResponseBytesMax()) + "; select fewer rows at a time");
}

inline Failure no_memory_for_result() {
  return failure(kResponseTooLarge,
                 "the statement was executed, but its result does not fit in the memory budget "
                 "(-max-memory); select fewer rows at a time");
}

// `size` is the present length of the response.
class ResponseBudget {
 public:
  explicit ResponseBudget(const HandlerOptions& options) : options_(options) {}

  [[nodiscard]] static std::size_t bytes_left(std::size_t size) {
    return kResponseBytesMax() - std::min(size, kResponseBytesMax());
  }
  // Whether so many bytes need a reservation. Any thread.
  [[nodiscard]] static bool counts(std::uint64_t bytes) { return bytes >= kMemoryStepBytes(); }
  // Whether there is room for the results of statements that run ahead, which cannot be refused.
  [[nodiscard]] bool may_look_ahead(std::size_t size) const {
    return !is_short_of_memory_ && bytes_left(size) >= kResponseBytesMax() / 4;
  }

  // Counts a result and its JSON until the next call of grow(). Returns false if there is no room.
  bool begin_rendering(std::uint64_t weight) {
    return take(std::min<std::uint64_t>(weight, 2 * kResponseBytesMax()), rendering_);
  }
  // Returns false if the response cannot grow by `bytes`.
  bool grow(std::size_t size, std::size_t bytes) {
    rendering_ = nullptr;
    if (bytes <= kShortResultBytes) return true;
    if (bytes > bytes_left(size)) return false;
    std::shared_ptr<void> memory;
    if (!take(size + bytes - counted_bytes_, memory)) return false;
    if (memory == nullptr) return true;
    body_.push_back(std::move(memory));
    counted_bytes_ = size + bytes;
    return true;
  }
  // From here on the connection counts the response.
  void release() { body_.clear(); }

 private:
  // A response counts towards the memory budget in steps of at least this size.
  static constexpr Tunable<std::size_t> kMemoryStepBytes{"hrana_response_memory_step_bytes",
                                                         256U << 10U};

  bool take(std::uint64_t bytes, std::shared_ptr<void>& memory) {
    if (!counts(bytes) || !options_.take_memory) return true;
    memory = options_.take_memory(bytes, MemoryFor::answer);
    is_short_of_memory_ = memory == nullptr;
    return !is_short_of_memory_;
  }

  const HandlerOptions& options_;
  std::vector<std::shared_ptr<void>> body_;
  std::size_t counted_bytes_ = 0;  // That body_ stands for.
  std::shared_ptr<void> rendering_;
  bool is_short_of_memory_ = false;
};

}  // namespace lockstep::api::hrana
