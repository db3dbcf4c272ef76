// The parsers of vectors. The input is read as a blob, a text, a column's type and an index. A
// vector must convert to well-formed blobs and texts, and have the same distances with every
// instruction set.
#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "sql/vectors/blob.h"
#include "sql/vectors/distance.h"
#include "sql/vectors/index_text.h"
#include "sql/vectors/text.h"

namespace {

using namespace lockstep::sql::vectors;

void check_distances(const Vector& a, const Vector& b) {
  for (const Metric metric : {Metric::cosine, Metric::l2}) {
    if (!check_metric(a.shape.type, metric)) continue;
    const float plain = distance_between(a, b, metric, Instructions::baseline);
    const float fast = distance_between(b, a, metric);
    CHECK(std::isnan(plain)
              ? std::isnan(fast)
              : std::bit_cast<std::uint32_t>(plain) == std::bit_cast<std::uint32_t>(fast));
  }
}

void check_blob(std::string_view blob) {
  const auto vector = parse_blob(blob);
  if (!vector) return;
  check_distances(*vector, *vector);
  // Both fail only for an element that is not finite.
  CHECK(parse_text(format_text(elements_of(*vector))).has_value() ==
        convert(*vector, Type::f64).has_value());
  for (const Type type : {Type::f32, Type::f64, Type::bit, Type::f8, Type::f16, Type::fb16}) {
    const auto bytes = convert(*vector, type);
    if (!bytes) continue;
    const Vector converted = parse_blob(*bytes).value();
    CHECK(converted.shape.type == type && converted.shape.size == vector->shape.size);
    CHECK(convert(converted, type).value() == *bytes);
    const std::vector<double> elements = elements_of(converted);
    if (const auto reversed = encode(std::vector(elements.rbegin(), elements.rend()), type))
      check_distances(converted, parse_blob(*reversed).value());
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  check_blob(input);
  if (const auto elements = parse_text(input)) check_blob(encode(*elements, Type::f64).value());
  if (const auto shape = shape_of_column(input)) CHECK(shape->size <= kElementsMax);
  if (const auto index = parse_index(input)) CHECK(!index->column.empty());
  CHECK(bare_name(input).size() <= size);
  return 0;
}
