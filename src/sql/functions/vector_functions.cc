// libSQL's scalar functions on vectors. NULL is an error, because a NULL distance would sort first.
#include <algorithm>
#include <memory>
#include <string>

#include "sql/functions/definitions.h"
#include "sql/sandbox/bounded.h"
#include "sql/vectors/distance.h"
#include "sql/vectors/text.h"
#include "sql/vectors/value.h"

namespace lockstep::sql::functions {
namespace {

using vectors::Metric;
using vectors::Vector;
using VectorType = vectors::Type;

void return_vector_bytes(Call& call, std::string_view bytes, bool is_blob) {
  if (char* const memory = call.allocate_result(bytes.size())) {
    std::ranges::copy(bytes, memory);
    call.return_allocated(memory, bytes.size(), is_blob);
  }
}

template <VectorType kType>
Status construct_vector(Call& call) {
  std::string storage;
  constexpr VectorType kOfText = kType == VectorType::f64 ? kType : VectorType::f32;
  TRY_ASSIGN(const Vector vector, vectors::vector_of(call.value(0), storage, kOfText));
  // A bit vector has few bytes for the work that it takes.
  if (!charge(call.context(), vector.shape.size * sizeof(double))) return {};
  TRY_ASSIGN(const std::string blob, vectors::convert(vector, kType));
  return_vector_bytes(call, blob, true);
  return {};
}

Status extract_vector(Call& call) {
  std::string storage;
  TRY_ASSIGN(const Vector vector, vectors::vector_of(call.value(0), storage));
  return_vector_bytes(call, vectors::format_text(vectors::elements_of(vector)), false);
  return {};
}

// Programs paste the query into the SQL as text, which must not be parsed again for each row.
struct ParsedVector {
  std::unique_ptr<char, void (*)(void*)> memory{nullptr, &sqlite3_free};
  Vector vector;
};

// Returns nullopt if the call has failed already.
Result<std::optional<Vector>> distance_argument(Call& call, int index) {
  if (const auto* const parsed = call.kept<ParsedVector>(index)) return parsed->vector;
  std::string storage;
  TRY_ASSIGN(const Vector vector, vectors::vector_of(call.value(index), storage));
  if (call.type(index) == SQLITE_BLOB) return vector;
  if (!charge(call.context(), call.text(index).size())) return std::nullopt;
  ParsedVector made;
  made.memory.reset(call.allocate_result(storage.size()));
  auto* const parsed = made.memory == nullptr ? nullptr : call.keep<ParsedVector>(index);
  if (parsed == nullptr) return std::nullopt;
  std::ranges::copy(storage, made.memory.get());
  made.vector = {vector.shape, {made.memory.get(), storage.size()}};
  *parsed = std::move(made);
  return parsed->vector;
}

// SQLite turns a NaN into NULL.
template <Metric kMetric>
Status vector_distance(Call& call) {
  TRY_ASSIGN(const std::optional<Vector> a, distance_argument(call, 0));
  if (!a) return {};
  TRY_ASSIGN(const std::optional<Vector> b, distance_argument(call, 1));
  if (!b) return {};
  if (a->shape != b->shape) return fail(Errc::invalid, vectors::difference_of(a->shape, b->shape));
  TRY(vectors::check_metric(a->shape.type, kMetric));
  if (charge(call.context(), a->blob.size()))
    call.return_real(vectors::distance_between(*a, *b, kMetric));
  return {};
}

constexpr Scalar kVectorFunctions[] = {
    {"vector", 1, &construct_vector<VectorType::f32>, 1},
    {"vector32", 1, &construct_vector<VectorType::f32>, 1},
    {"vector64", 1, &construct_vector<VectorType::f64>, 1},
    {"vector1bit", 1, &construct_vector<VectorType::bit>, 1},
    {"vector8", 1, &construct_vector<VectorType::f8>, 1},
    {"vector16", 1, &construct_vector<VectorType::f16>, 1},
    {"vectorb16", 1, &construct_vector<VectorType::fb16>, 1},
    {"vector_extract", 1, &extract_vector, 1},
    {"vector_distance_cos", 2, &vector_distance<Metric::cosine>, 2, true},
    {"vector_distance_l2", 2, &vector_distance<Metric::l2>, 2, true}};

}  // namespace

std::span<const Scalar> vector_functions() {
  return kVectorFunctions;
}

}  // namespace lockstep::sql::functions
