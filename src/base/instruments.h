// Two instruments that let the simulator reach rare situations, and show that it did. A Tunable is
// a size, count or time limit that seeds may vary. LOCKSTEP_DEFENCE counts a defensive branch. In
// production the first is a constant and the second is nothing. Both are identified by the hash of
// a name, and the tables in sim/features/ define the names.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bugs.h"

namespace lockstep {

struct InstrumentName {
  consteval explicit InstrumentName(std::string_view name)
      : text(name), hash(static_cast<std::uint64_t>(bug_named(name))) {}
  std::string_view text;
  std::uint64_t hash;
};

#ifdef LOCKSTEP_SIMULATION
// The simulator's side of both instruments.
class Instruments {
 public:
  virtual ~Instruments() = default;
  // The value of this run, in nanoseconds for a time. Empty: the production value.
  virtual std::optional<std::int64_t> varied(const InstrumentName& name) = 0;
  virtual void defended(const InstrumentName& name) = 0;

  // Null outside a simulated world. Like the injected bug, it does not change during a run.
  static inline Instruments* active = nullptr;
};

#define LOCKSTEP_DEFENCE(name)                \
  (::lockstep::Instruments::active == nullptr \
       ? void()                               \
       : ::lockstep::Instruments::active->defended(::lockstep::InstrumentName(#name)))
#else
#define LOCKSTEP_DEFENCE(name) void()
#endif

// T is an integer type or Duration. A value that is part of a format must not be a Tunable.
//
//   constexpr Tunable<Duration> kRetryDelay{"archive_retry_delay", seconds(5)};
//   timer.start(kRetryDelay());
//
// Read it where it is used: a copy that is made before the simulated world exists, such as the
// default of an option, has the production value.
template <class T>
class Tunable {
 public:
  consteval Tunable(std::string_view name, T production) : name_(name), production_(production) {}

  [[nodiscard]] T operator()() const {
#ifdef LOCKSTEP_SIMULATION
    if (Instruments::active != nullptr)
      if (const auto value = Instruments::active->varied(name_)) return static_cast<T>(*value);
#endif
    return production_;
  }
  // For constant expressions.
  [[nodiscard]] constexpr T production() const { return production_; }

 private:
  InstrumentName name_;
  T production_;
};

}  // namespace lockstep
