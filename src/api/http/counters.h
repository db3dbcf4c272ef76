// Counters: what a process has served since its start, for GET /metrics and GET /debug/vars. A node
// that is opened again goes on with the same object. Turns only.
#pragma once

#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "env/clock.h"

namespace lockstep::api {

// How often something took how long.
class Histogram {
 public:
  // Inclusive, ascending; what took longer than the last is only in count() and sum().
  static constexpr std::array<Duration, 14> kBounds = {
      microseconds(100), microseconds(250), microseconds(500), milliseconds(1),  milliseconds(2),
      milliseconds(5),   milliseconds(10),  milliseconds(25),  milliseconds(50), milliseconds(100),
      milliseconds(250), seconds(1),        seconds(5),        seconds(30)};

  void observe(Duration took);
  // Of those that took at most kBounds[i] and more than the bound before.
  [[nodiscard]] std::uint64_t within(std::size_t i) const { return within_[i]; }
  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] Duration sum() const { return sum_; }

 private:
  std::array<std::uint64_t, kBounds.size()> within_{};
  std::uint64_t count_ = 0;
  Duration sum_{};
};

class Counters {
 public:
  struct Endpoint {
    std::vector<std::pair<unsigned, std::uint64_t>> by_status;  // answers, in order of appearance
    Histogram took;                                             // from the request to its answer
    std::uint64_t passed_on = 0;                                // to the leader, tries included
  };

  // `route`: its number, see number_of(). An answer was given.
  void answered(std::size_t route, unsigned status, Duration took);
  void passed_on(std::size_t route);
  [[nodiscard]] const Endpoint& at(std::size_t route) const;
  // A client was let in, or not, where clients are judged.
  void judged(bool let_in) { ++(let_in ? let_in_ : turned_away_); }
  [[nodiscard]] std::uint64_t let_in() const { return let_in_; }
  [[nodiscard]] std::uint64_t turned_away() const { return turned_away_; }

 private:
  Endpoint& slot(std::size_t route);
  std::vector<Endpoint> endpoints_;
  std::uint64_t let_in_ = 0;
  std::uint64_t turned_away_ = 0;
};

}  // namespace lockstep::api
