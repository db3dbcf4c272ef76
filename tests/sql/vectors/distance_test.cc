// The distances of vectors have the same bits with every instruction set, processor and release.
#include "sql/vectors/distance.h"

#include <gtest/gtest.h>

#include <bit>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep::sql::vectors {
namespace THIS_FILE {

std::string blob_of(Type type, std::size_t size, std::size_t factor) {
  std::vector<double> elements;
  for (std::size_t i = 0; i < size; ++i)
    elements.push_back((static_cast<int>((i + 1) * factor % 2003) - 1001) / 777.0);
  return encode(elements, type).value();
}

// The sum of the bits of the distances, for each length up to 200.
std::uint64_t sum_of_bits(Type type, Metric metric, Instructions instructions) {
  std::uint64_t sum = 0;
  for (std::size_t size = 1; size <= 200; ++size) {
    const std::string a = blob_of(type, size, 7919);
    const std::string b = blob_of(type, size, 613 + size);
    sum += std::bit_cast<std::uint32_t>(
        distance_between(parse_blob(a).value(), parse_blob(b).value(), metric, instructions));
  }
  return sum;
}

// The numbers come from a separate implementation of the documented arithmetic, in Python.
TEST(VectorDistance, every_instruction_set_follows_the_documented_order_of_operations) {
  struct Case {
    Type type;
    Metric metric;
    std::uint64_t sum;
  };
  constexpr Case kCases[] = {
      {Type::f32, Metric::cosine, 213001327356},  {Type::f32, Metric::l2, 218287404048},
      {Type::f64, Metric::cosine, 213001327350},  {Type::f64, Metric::l2, 218287404049},
      {Type::f16, Metric::cosine, 213001355283},  {Type::f16, Metric::l2, 218287382951},
      {Type::fb16, Metric::cosine, 213001257993}, {Type::fb16, Metric::l2, 218279658718},
      {Type::f8, Metric::cosine, 213001522721},   {Type::f8, Metric::l2, 218287393155},
      {Type::bit, Metric::cosine, 221710647296}};
  for (const auto with : {Instructions::baseline, Instructions::avx2, Instructions::avx512}) {
    if (with > best_instructions()) break;
    for (const Case& each : kCases)
      EXPECT_EQ(sum_of_bits(each.type, each.metric, with), each.sum)
          << "type " << static_cast<int>(each.type) << ", instructions " << static_cast<int>(with);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql::vectors
