// The distance between two vectors. Pure; any thread.
//
// A transaction that is repeated on another node must see the same distances, so the order of the
// operations is fixed for every processor and release. The term of element i goes to sum i mod 16,
// in floats, or in doubles for f64. The sixteen sums are added in order as doubles, the rest is
// computed in doubles, and the result is rounded to a float.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "sql/vectors/blob.h"

namespace lockstep::sql::vectors {

enum class Metric : std::uint8_t { cosine, l2 };

// A processor that has one of these has the earlier ones too. `baseline` is SSE2 or NEON.
enum class Instructions : std::uint8_t { baseline, avx2, avx512 };
Instructions best_instructions();

// Fails if the type lacks the metric.
Status check_metric(Type type, Metric metric);

// Returns NaN if the distance is undefined, as the cosine of a zero vector is. For bit vectors it
// is the number of differing bits. Preconditions: the shapes are equal, and have the metric.
float distance_between(const Vector& a, const Vector& b, Metric metric,
                       Instructions instructions = best_instructions());

}  // namespace lockstep::sql::vectors
