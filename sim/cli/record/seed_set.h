// SeedSet: a set of seeds, stored as ranges, so that its size depends on its gaps and not on the
// number of seeds. As in --seeds, a range includes both ends, because the largest seed is valid.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim {

struct SeedRange {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
};

// Parses "7" or "1..1000". Returns nothing for other text, or for a descending range.
std::optional<SeedRange> parse_seed_range(std::string_view text);

class SeedSet {
 public:
  SeedSet() = default;
  explicit SeedSet(SeedRange range) { add(range); }

  void add(SeedRange range);
  void add(const SeedSet& other);
  void remove(SeedRange range);
  [[nodiscard]] SeedSet without(const SeedSet& other) const;
  [[nodiscard]] SeedSet shared_with(const SeedSet& other) const { return without(without(other)); }

  [[nodiscard]] bool empty() const { return ranges_.empty(); }
  // The set of all 2^64 seeds counts one too few.
  [[nodiscard]] std::uint64_t count() const;
  // The set must not be empty.
  [[nodiscard]] std::uint64_t lowest() const { return ranges_.begin()->first; }
  // Every seed, in ascending order.
  [[nodiscard]] std::vector<std::uint64_t> seeds() const;
  // Each range as parse_seed_range() reads it, in ascending order.
  [[nodiscard]] std::vector<std::string> words() const;
  // For a message: "1..40, 42". Ranges after the first 20 are only counted.
  [[nodiscard]] std::string text() const;

  bool operator==(const SeedSet&) const = default;

 private:
  std::map<std::uint64_t, std::uint64_t> ranges_;  // First to last seed. No two ranges touch.
};

}  // namespace lockstep::sim
