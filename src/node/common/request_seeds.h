// Gives each request the seed of its random() and randomblob().
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/bugs.h"
#include "base/rng.h"
#include "wire/command.h"

namespace lockstep::node {

class RequestSeeds {
 public:
  // See NodeOptions::secure_random. `fallback` is used if there is none.
  RequestSeeds(std::function<std::uint64_t()> secure_random, Rng fallback)
      : secure_random_(std::move(secure_random)), fallback_(fallback) {}

  wire::Seed next() {
    if (LOCKSTEP_BUG(random_seed_reused)) return Rng(fallback_).next();
    const std::uint64_t low = draw();
    return {low, draw()};
  }

 private:
  std::uint64_t draw() { return secure_random_ ? secure_random_() : fallback_.next(); }

  std::function<std::uint64_t()> secure_random_;
  Rng fallback_;
};

}  // namespace lockstep::node
