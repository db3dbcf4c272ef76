#include "client/stream/row_decoder.h"

#include <algorithm>
#include <optional>

#include "base/base64.h"
#include "client/huge_pages.h"

namespace lockstep::client {
namespace {

constexpr std::size_t kRowDepth = 0;
constexpr std::size_t kCellDepth = 1;
constexpr std::size_t kMemberDepth = 2;
constexpr std::size_t kDecodedAtOnce = 16U << 10U;
constexpr std::size_t kSpareBytesMax = 64U << 20U;

// Each growth copies the value into new pages, whereas room that stays unused costs no memory.
void append_to_value(std::string& value, std::string_view more) {
  if (const std::size_t size = value.size() + more.size();
      size > value.capacity() && size > kDecodedAtOnce) {
    std::string larger;
    larger.reserve(size + std::min(7 * size, kSpareBytesMax));
    prefer_huge_pages(larger.data(), larger.capacity());
    value.swap(larger += value);
  }
  value += more;
}

}  // namespace

void RowDecoder::open(Json::Kind kind, std::size_t depth) {
  if (!status_) return;
  if (depth == kRowDepth && kind == Json::Kind::array) {
    cells_ = 0;
  } else if (depth == kCellDepth && kind == Json::Kind::object) {
    begin_cell();
  } else if (depth < kMemberDepth || member_ != other) {
    refuse();
  }
}

void RowDecoder::close(std::size_t depth) {
  if (!status_) return;
  if (depth == kCellDepth) {
    end_cell();
  } else if (depth == kRowDepth) {
    row_.resize(cells_);
    status_ = rows_.take(row_);
  }
}

// Of two members with one name, the first counts.
void RowDecoder::key(std::string_view name, std::size_t depth) {
  using namespace std::string_view_literals;
  if (depth != kMemberDepth) return;
  member_ = other;
  if (name == "type"sv) member_ = type;
  if (name == "value"sv) member_ = value;
  if (name == "base64"sv) member_ = base64;
  if (member_ == other) return;
  if (seen_[member_])
    member_ = other;
  else
    seen_[member_] = true;
}

void RowDecoder::scalar(Json::Kind kind, std::string_view part, std::size_t depth) {
  if (!status_) return;
  if (depth < kMemberDepth) return refuse();
  if (member_ == type) {
    type_ += part;
  } else if (member_ == value) {
    value_kind_ = kind;
    append_to_value(row_[cells_].bytes, part);
  } else if (member_ == base64) {
    base64_ += part;
    if (kind != Json::Kind::string || (base64_.size() > kDecodedAtOnce && !decode_whole_groups()))
      refuse();
  }
}

void RowDecoder::begin_cell() {
  if (cells_ == row_.size()) row_.emplace_back();
  row_[cells_].bytes.clear();
  seen_.reset();
  type_.clear();
  value_kind_ = Json::Kind::null;
  decoded_.clear();
}

void RowDecoder::end_cell() {
  Value& cell = row_[cells_++];
  if (!set_type(cell)) return refuse();
  if (cell.type == Value::Type::null) cell.bytes.clear();
  if (!seen_[base64]) return;
  // The server leaves the padding out.
  base64_.append((4 - base64_.size() % 4) % 4, '=');
  const std::optional<std::string> rest = from_base64(base64_);
  base64_.clear();
  if (!rest) return refuse();
  // A text that is not UTF-8 has its exact bytes here, and a lossy copy in `value`.
  if (cell.type == Value::Type::text || cell.type == Value::Type::blob)
    cell.bytes.swap(decoded_ += *rest);
}

// Returns whether the cell has what its type needs.
bool RowDecoder::set_type(Value& cell) {
  using namespace std::string_view_literals;
  const std::string_view name = type_;
  if (name == "integer"sv) {
    cell.type = Value::Type::integer;
    return integer_of(cell.bytes).has_value();
  }
  if (name == "text"sv) {
    cell.type = Value::Type::text;
    return seen_[base64] || value_kind_ == Json::Kind::string;
  }
  if (name == "float"sv) {
    cell.type = Value::Type::real;
    return value_kind_ == Json::Kind::number;
  }
  if (name == "blob"sv) {
    cell.type = Value::Type::blob;
    return seen_[base64];
  }
  cell.type = Value::Type::null;
  return name == "null"sv;
}

// The last group stays, because only it may have padding.
bool RowDecoder::decode_whole_groups() {
  const auto groups = std::string_view(base64_).substr(0, (base64_.size() - 1) / 4 * 4);
  const std::optional<std::string> bytes = from_base64(groups);
  if (!bytes || groups.ends_with('=')) return false;
  append_to_value(decoded_, *bytes);
  base64_.erase(0, groups.size());
  return true;
}

void RowDecoder::refuse() {
  status_ = fail(Errc::invalid, "the response lacks a valid value");
}

}  // namespace lockstep::client
