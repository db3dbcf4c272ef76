// libSQL's six types of vector, as blobs. Pure; any thread. All numbers are little-endian. A blob
// of even length holds 32-bit floats, and the last byte of any other blob is its Type.
//
//   f32   The floats. A type byte is accepted and never written.
//   f64   The doubles, and the type.
//   bit   A bit for each element, lowest first; a zero byte if that makes the length odd; the
//         number of unused bits, including the 8 of this byte; the type.
//   f8    A byte q for each element, padded to a multiple of 4; the floats `scale` and `shift`; a
//         zero; the number of padding bytes; the type. An element is scale * q + shift.
//   f16   IEEE half floats, and the type.
//   fb16  The upper half of each float, and the type.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::sql::vectors {

inline constexpr std::size_t kElementsMax = 65'536;

enum class Type : std::uint8_t { f32 = 1, f64, bit, f8, f16, fb16 };

struct Shape {
  Type type = Type::f32;
  std::size_t size = 0;  // The number of elements.

  friend bool operator==(Shape, Shape) = default;
};

// A well-formed blob, which outlives this view.
struct Vector {
  Shape shape;
  std::string_view blob;
};

// Checks the layout in constant time. The elements need not be finite.
Result<Vector> parse_blob(std::string_view blob);
// The elements of a bit vector are 1 and -1.
std::vector<double> elements_of(const Vector& vector);
// Returns the blob. Fails if an element is not finite, or would not be in that type.
// Precondition: there are at most kElementsMax.
Result<std::string> encode(std::span<const double> elements, Type type);
// The same for the elements of a vector. They stay as they are if it has that type already.
Result<std::string> convert(const Vector& vector, Type type);

// Reads a column's declared type, such as "F32_BLOB(3)". Returns nullopt if it is no vector type.
std::optional<Shape> shape_of_column(std::string_view declared);
// The reverse: the declared type for a shape.
std::string column_type_of(Shape shape);
// Says how two shapes differ. Programs for libSQL look for "dimensions are different: 3 != 4".
std::string difference_of(Shape first, Shape second);

}  // namespace lockstep::sql::vectors
