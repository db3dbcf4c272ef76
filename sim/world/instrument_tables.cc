// The tables of sim/world/instruments/tables.h, whose conditions depend on the whole Swarm.
#include "sim/world/instruments/tables.h"

#include <algorithm>
#include <array>
#include <bit>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/world/feature.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {
namespace {

// The positions of a table's rows, by the hashes of their names. Every use of a tunable searches
// it, so it is a sparse table with linear probing.
class NameIndex {
 public:
  template <class Row>
  explicit NameIndex(std::span<const Row> rows) : slots_(std::bit_ceil(4 * rows.size() + 1)) {
    for (std::size_t i = 0; i < rows.size(); ++i) {
      const auto hash = static_cast<std::uint64_t>(bug_named(rows[i].name));
      auto& slot = slots_[slot_of(hash)];
      CHECK(!slot);
      slot = Entry{.hash = hash, .position = i};
    }
  }

  [[nodiscard]] std::size_t position(const InstrumentName& name) const {
    const auto& slot = slots_[slot_of(name.hash)];
    if (!slot) {
      const std::string text =
          "a tunables.inc or defences.inc has a row for " + std::string(name.text);
      check_failed(text.c_str(), __FILE__, __LINE__);
    }
    return slot->position;
  }

 private:
  struct Entry {
    std::uint64_t hash;
    std::size_t position;
  };

  // The slot that has this hash, or else the empty one in which it belongs.
  [[nodiscard]] std::size_t slot_of(std::uint64_t hash) const {
    for (std::size_t at = hash;; ++at) {
      at &= slots_.size() - 1;
      if (const auto& slot = slots_[at]; !slot || slot->hash == hash) return at;
    }
  }

  std::vector<std::optional<Entry>> slots_;
};

// First draws the number of binary digits, so that small values are as common as large ones.
std::int64_t draw_magnitude(Rng& rng, const TunableRow& row) {
  const auto min = static_cast<std::uint64_t>(row.min);
  const auto max = static_cast<std::uint64_t>(row.max);
  const std::uint64_t digits = rng.between(std::bit_width(min), std::bit_width(max));
  const std::uint64_t end = std::uint64_t{1} << digits;
  const std::uint64_t value = rng.between(std::max(min, end / 2), std::min(max, end - 1));
  // The text of a plan is easier to read with whole microseconds.
  return static_cast<std::int64_t>(row.is_duration ? std::max(min, value / 1000 * 1000) : value);
}

template <class Row>
std::vector<Row> rows_of_features(std::vector<Row> Feature::* member) {
  std::vector<Row> rows;
  for (const Feature& feature : all_features())
    rows.insert(rows.end(), (feature.*member).begin(), (feature.*member).end());
  return rows;
}

}  // namespace

std::span<const TunableRow> tunable_rows() {
  static const std::vector<TunableRow> kRows = rows_of_features(&Feature::tunables);
  return kRows;
}

std::span<const DefenceRow> defence_rows() {
  static const std::vector<DefenceRow> kRows = rows_of_features(&Feature::defences);
  return kRows;
}

std::size_t tunable_number(const InstrumentName& name) {
  static const NameIndex kIndex(tunable_rows());
  return kIndex.position(name);
}

std::size_t defence_number(const InstrumentName& name) {
  static const NameIndex kIndex(defence_rows());
  return kIndex.position(name);
}

std::vector<std::optional<std::int64_t>> tunable_values(const Swarm& swarm) {
  std::vector<std::optional<std::int64_t>> values;
  for (const TunableRow& row : tunable_rows()) {
    const auto found = swarm.tunables.find(row.name);
    values.push_back(found == swarm.tunables.end() ? std::nullopt : std::optional(found->second));
  }
  return values;
}

void draw_tunables(const Rng& rng, Swarm& swarm) {
  const std::uint64_t style = rng.derive("style").below(5);
  if (style < 2) return;
  const std::uint64_t one_in = style == 2 ? 5 : 2;
  for (const TunableRow& row : tunable_rows()) {
    Rng own = rng.derive(row.name);
    if (own.chance(1, one_in) && (row.applies == nullptr || row.applies(swarm)))
      swarm.tunables[std::string(row.name)] = draw_magnitude(own, row);
  }
}

std::vector<TunableRow> mark_disruptive(std::vector<TunableRow> rows,
                                        std::initializer_list<std::string_view> admission_limits) {
  for (TunableRow& row : rows)
    row.is_disruptive = row.is_duration || std::ranges::count(admission_limits, row.name) > 0;
  return rows;
}

}  // namespace lockstep::sim
