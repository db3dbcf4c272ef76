// MarkedWrites: writes that carry their number in a comment, by every route that can write. At the
// end, the committed log shows which of them took effect, and under which leader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/login.h"
#include "sim/features/admin/probe.h"

namespace lockstep::sim {

class MarkedWrites {
 public:
  // The caller sends the probe to `machine` with `login`. This object outlives the probe's check.
  Probe draw(Rng& rng, std::size_t machine, const std::optional<Login>& login);
  // A write or a read that runs long enough to be cancelled, and the mark in its text.
  std::pair<Probe, std::string> draw_slow(Rng& rng, std::size_t machine,
                                          const std::optional<Login>& login);
  // A write that was not permitted, or was refused or cancelled, must not be committed.
  void judge(World& world) const;

 private:
  enum class Route : std::uint8_t { execute, request, queue, load, hrana };
  struct Write {
    Route route = Route::execute;
    std::size_t machine = 0;
    std::optional<Login> login;
    api::Request request = {};
    bool was_refused = false;
  };

  [[nodiscard]] std::string next_mark() const;
  Probe add(Write write);
  [[nodiscard]] static std::string objection(const Write& write, World& world, std::size_t leader);

  std::vector<Write> writes_;
};

}  // namespace lockstep::sim
