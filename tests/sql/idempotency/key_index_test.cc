// KeyIndex against a map that is copied at each commit and at the start of each batch.
#include "sql/idempotency/key_index.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <utility>

#include "base/rng.h"

namespace lockstep::sql {
namespace THIS_FILE {

struct Known {
  std::uint64_t hash = 0;
  std::int64_t stamp = 0;
};
using Model = std::map<std::int64_t, Known>;

void check(const KeyIndex& index, const Model& model, std::uint64_t hashes) {
  const auto oldest = index.oldest();
  RC_ASSERT(oldest.has_value() == !model.empty());
  if (oldest) RC_ASSERT(oldest->id == model.begin()->first);
  if (oldest) RC_ASSERT(oldest->stamp == model.begin()->second.stamp);
  for (std::uint64_t hash = 0; hash < hashes; ++hash) {
    std::int64_t below = index.newest() + 1;
    for (auto row = model.rbegin(); row != model.rend(); ++row) {
      if (row->second.hash != hash) continue;
      below = index.find(hash, below);
      RC_ASSERT(below == row->first);
    }
    RC_ASSERT(index.find(hash, below) == 0);
  }
}

RC_GTEST_PROP(KeyIndexProperty, knows_what_a_map_knows, (const std::vector<std::uint64_t>& draws)) {
  constexpr std::uint64_t kHashes = 70;  // some share a bucket
  KeyIndex index;
  Model now, committed, before_batch;
  for (const std::uint64_t draw : draws) {
    Rng rng(draw);
    const std::uint64_t kind = rng.below(24);
    if (kind < 12) {
      for (std::uint64_t i = rng.below(30); i > 0; --i) {
        const std::int64_t id = index.newest() + 1 + (rng.below(9) == 0 ? 2 : 0);
        now[id] = {rng.below(kHashes), static_cast<std::int64_t>(rng.below(1000))};
        index.add(id, now[id].hash, now[id].stamp);
      }
    } else if (kind < 15 && !now.empty()) {
      auto row = rng.below(2) == 0 ? now.begin() : std::prev(now.end());
      index.drop(row->first);
      now.erase(row);
    } else if (kind < 17 && !now.empty()) {
      const auto row = std::next(now.begin(), static_cast<std::ptrdiff_t>(rng.below(now.size())));
      row->second.stamp += 1;
      index.set_stamp(row->first, row->second.stamp);
    } else if (kind < 19) {
      index.commit();
      committed = now;
    } else if (kind < 20) {
      index.roll_back();
      now = committed;
    } else if (kind < 21) {
      index.begin_batch();
      before_batch = committed = now;
    } else if (kind < 23) {
      index.undo_batch();
      now = committed = before_batch;
    } else {
      index = {};
      for (const auto& [id, row] : now) index.load(id, row.hash, row.stamp);
      index.finish_loading();
      before_batch = committed = now;
    }
    check(index, now, kHashes);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
