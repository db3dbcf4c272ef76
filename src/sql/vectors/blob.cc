#include "sql/vectors/blob.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

#include "sql/util/sql_text.h"
#include "sql/vectors/elements.h"

namespace lockstep::sql::vectors {
namespace {

// By Type. "32" stands for the column types F32_BLOB and FLOAT32.
constexpr auto kTypeWords = std::to_array<std::string_view>({"32", "64", "1BIT", "8", "16", "B16"});

std::string name_of(Type type) {
  return fmt::format("F{}_BLOB", kTypeWords.at(std::to_underlying(type) - 1U));
}

// `body` is the blob without its type byte, so its length is even.
std::optional<std::size_t> count_elements(Type type, std::string_view body) {
  const std::size_t bytes = body.size();
  if (type == Type::f32) return bytes % 4 == 0 ? std::optional(bytes / 4) : std::nullopt;
  if (type == Type::f64) return bytes % 8 == 0 ? std::optional(bytes / 8) : std::nullopt;
  if (type == Type::f16 || type == Type::fb16) return bytes / 2;
  if (body.empty()) return std::nullopt;
  const std::size_t unused = static_cast<unsigned char>(body.back());
  if (type == Type::bit) {
    if (unused < 8 || unused >= 24 || unused > 8 * bytes) return std::nullopt;
    return 8 * bytes - unused;
  }
  if (unused >= 4 || bytes + 1 < kF8TrailerBytes + unused) return std::nullopt;
  const std::size_t padded = bytes + 1 - kF8TrailerBytes;
  return padded % 4 == 0 ? std::optional(padded - unused) : std::nullopt;
}

template <Type kType>
std::vector<double> decode(const Vector& vector) {
  const Elements<kType> elements(vector);
  std::vector<double> all(vector.shape.size);
  for (std::size_t i = 0; i < all.size(); ++i) all[i] = elements[i];
  return all;
}

template <class T>
void append_number(std::string& blob, T number) {
  blob.append(std::bit_cast<std::array<char, sizeof number>>(number).data(), sizeof number);
}

// Rounds to even. Like libSQL, it ignores the bits below 2^-37. Precondition: the result is finite.
std::uint16_t half_of(float number) {
  const float magnitude = std::abs(number);
  const bool is_normal = magnitude >= 0x1p-14F;
  // The half float, followed by 13 further bits.
  const std::uint32_t wide = is_normal ? std::bit_cast<std::uint32_t>(magnitude * 0x1p-112F)
                                       : static_cast<std::uint32_t>(magnitude * 0x1p37F);
  const std::uint32_t rounded = (wide + 0xfffU + (wide >> 13U & 1U)) >> 13U;
  return static_cast<std::uint16_t>(rounded | (std::signbit(number) ? 0x8000U : 0U));
}

Status check_range(std::span<const double> elements, Type type) {
  constexpr float kHalfOverflow = 65'520;
  const bool is_rounded = type != Type::f64 && type != Type::bit;
  for (std::size_t i = 0; i < elements.size(); ++i) {
    if (!std::isfinite(elements[i]))
      return fail(Errc::invalid, fmt::format("element {} is not a finite number", i + 1));
    const float rounded = is_rounded ? std::abs(static_cast<float>(elements[i])) : 0;
    if (std::isinf(rounded) || (type == Type::f16 && rounded >= kHalfOverflow))
      return fail(Errc::invalid, fmt::format("element {} is {}, which is too large for {}", i + 1,
                                             elements[i], name_of(type)));
  }
  return {};
}

std::string encode_bits(std::span<const double> elements) {
  std::string blob((elements.size() + 7) / 8 | 1U, '\0');
  for (std::size_t i = 0; i < elements.size(); ++i)
    if (elements[i] > 0) blob[i / 8] = static_cast<char>(blob[i / 8] | 1 << (i % 8));
  blob += static_cast<char>(8 * (blob.size() + 1) - elements.size());
  return blob + static_cast<char>(Type::bit);
}

// libSQL computes in the precision of the source, which is Real.
template <class Real>
Result<std::string> quantize(std::span<const double> elements) {
  float low = elements.empty() ? 0 : static_cast<float>(elements.front());
  float high = low;
  // Of two zeros with different signs, the later one counts.
  for (const double element : elements) {
    low = std::min(static_cast<float>(element), low);
    high = std::max(static_cast<float>(element), high);
  }
  const float scale = (high - low) / 255;
  if (!std::isfinite(scale * 255 + low))
    return fail(Errc::invalid, fmt::format("the elements range from {} to {}, which is too wide "
                                           "for F8_BLOB",
                                           low, high));
  std::string blob((elements.size() + 3) / 4 * 4, '\0');
  const std::size_t padding = blob.size() - elements.size();
  for (std::size_t i = 0; i < elements.size(); ++i) {
    const Real above = static_cast<Real>(elements[i]) - low;
    // A double can lie above `low` although the scale is 0.
    const float steps = above <= 0 ? 0 : scale == 0 ? 255 : static_cast<float>(above / scale);
    blob[i] = static_cast<char>(std::lround(std::min(steps, 255.0F)));
  }
  append_number(blob, scale);
  append_number(blob, low);
  return blob + '\0' + static_cast<char>(padding) + static_cast<char>(Type::f8);
}

}  // namespace

Result<Vector> parse_blob(std::string_view blob) {
  const bool has_type = blob.size() % 2 != 0;
  const Type type = has_type ? Type{static_cast<std::uint8_t>(blob.back())} : Type::f32;
  if (type < Type::f32 || type > Type::fb16)
    return fail(Errc::invalid,
                fmt::format("a blob of {} bytes is not a vector: its last byte is {}, but must be "
                            "a type from 1 to 6",
                            blob.size(), unsigned{std::to_underlying(type)}));
  const auto size = count_elements(type, blob.substr(0, blob.size() / 2 * 2));
  if (!size)
    return fail(Errc::invalid, fmt::format("a blob of {} bytes is not a vector: its length or "
                                           "padding is wrong for {}",
                                           blob.size(), name_of(type)));
  if (*size > kElementsMax)
    return fail(Errc::invalid, fmt::format("the vector has {} elements, and the limit is {}", *size,
                                           kElementsMax));
  return Vector{{type, *size}, blob};
}

std::vector<double> elements_of(const Vector& vector) {
  constexpr std::array kDecoders = {&decode<Type::f32>, &decode<Type::f64>, &decode<Type::bit>,
                                    &decode<Type::f8>,  &decode<Type::f16>, &decode<Type::fb16>};
  return kDecoders.at(std::to_underlying(vector.shape.type) - 1U)(vector);
}

Result<std::string> encode(std::span<const double> elements, Type type) {
  TRY(check_range(elements, type));
  if (type == Type::bit) return encode_bits(elements);
  if (type == Type::f8) return quantize<double>(elements);
  std::string blob;
  for (const double element : elements) {
    const auto single = static_cast<float>(element);
    if (type == Type::f32)
      append_number(blob, single);
    else if (type == Type::f64)
      append_number(blob, element);
    else if (type == Type::f16)
      append_number(blob, half_of(single));
    else
      append_number(blob, static_cast<std::uint16_t>(std::bit_cast<std::uint32_t>(single) >> 16U));
  }
  if (type != Type::f32) blob += static_cast<char>(type);
  return blob;
}

Result<std::string> convert(const Vector& vector, Type type) {
  const std::vector<double> elements = elements_of(vector);
  if (type != Type::f8 || vector.shape.type == Type::f64) return encode(elements, type);
  TRY(check_range(elements, type));
  if (vector.shape.type == Type::f8) return std::string(vector.blob);
  return quantize<float>(elements);
}

std::optional<Shape> shape_of_column(std::string_view declared) {
  std::string text = to_lower(declared);
  std::erase_if(text, is_space);
  const std::size_t open = text.find('(');
  if (open == std::string::npos || !text.ends_with(')')) return std::nullopt;
  std::size_t size = 0;
  if (std::from_chars(&text[open + 1], &text.back(), size).ptr != &text.back() || size == 0 ||
      size > kElementsMax)
    return std::nullopt;
  text.resize(open);
  for (std::size_t i = 0; i < kTypeWords.size(); ++i) {
    const auto type = static_cast<Type>(i + 1);
    if (text == to_lower(name_of(type)) || text == to_lower(fmt::format("FLOAT{}", kTypeWords[i])))
      return Shape{type, size};
  }
  return std::nullopt;
}

std::string column_type_of(Shape shape) {
  return fmt::format("{}({})", name_of(shape.type), shape.size);
}

std::string difference_of(Shape first, Shape second) {
  if (first.type != second.type)
    return fmt::format("types are different: {} != {}", name_of(first.type), name_of(second.type));
  return fmt::format("dimensions are different: {} != {}", first.size, second.size);
}

}  // namespace lockstep::sql::vectors
