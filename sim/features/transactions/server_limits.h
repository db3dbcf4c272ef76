// The limits of a run that a Hrana client can meet, and how it makes requests that meet them.
#pragma once

#include <cstddef>
#include <optional>

#include "base/rng.h"
#include "sim/clients/hrana/call.h"
#include "sim/features/transactions/driver.h"
#include "sim/features/transactions/oracles/transcript.h"
#include "sim/world/swarm.h"

namespace lockstep::sim::hrana {

// A limit is empty if it has its production value, which no simulated request comes near.
struct ServerLimits {
  explicit ServerLimits(const Swarm& swarm);

  // `stored` is the stream's stored SQL before the call.
  [[nodiscard]] Excess excess_of(const Call& call, StoredTexts stored) const;
  // Pads the call so that it reaches one of the limits exactly, or exceeds it by one. The
  // statements and their order stay the same.
  void fill(Call& call, Rng& rng) const;

  std::optional<std::size_t> steps;
  std::optional<std::size_t> conditions;
  std::optional<std::size_t> condition_depth;
  std::optional<std::size_t> statement_bytes;
  std::optional<std::size_t> stored_texts;
  std::optional<std::size_t> stored_bytes;
  std::optional<std::size_t> response_bytes;
  std::optional<std::size_t> stored_response_bytes;
};

Transcript::Options transcript_options_of(const Swarm& swarm);

}  // namespace lockstep::sim::hrana
