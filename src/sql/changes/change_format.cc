#include "sql/changes/change_format.h"

#include <fmt/format.h>

#include <bit>
#include <variant>
#include <vector>

#include "base/codec.h"

namespace lockstep::sql {
namespace {

constexpr std::uint8_t kTableTag = 7;
constexpr std::uint8_t kRenameTag = 8;
constexpr std::uint8_t kStateFormat = 1;
constexpr std::uint64_t kColumnsMax = 32'767;
enum ValueTag : std::uint8_t { kNullTag, kIntegerTag, kRealTag, kTextTag, kBlobTag };

void put_varint(std::string& out, std::uint64_t value) {
  for (; value >= 0x80U; value >>= 7U) out += static_cast<char>(value | 0x80U);
  out += static_cast<char>(value);
}

void put_integer(std::string& out, std::int64_t value) {
  const auto bits = static_cast<std::uint64_t>(value);
  put_varint(out, value < 0 ? ~(bits << 1U) : bits << 1U);
}

void put_text(std::string& out, std::string_view text) {
  put_varint(out, text.size());
  out += text;
}

class PartDecoder {
 public:
  explicit PartDecoder(std::string_view part) : in_(part) {}

  Status run(const std::function<void(const ChangeEvent&)>& each) {
    while (ok() && !in_.at_end()) {
      const std::uint8_t tag = in_.u8();
      if (tag == kTableTag) {
        read_table();
        continue;
      }
      const ChangeEvent event =
          tag == kRenameTag ? read_rename() : read_event(static_cast<ChangeOp>(tag));
      follows_table_ = false;
      if (ok()) each(event);
    }
    if (ok()) return {};
    return fail(Errc::corrupt, "the change log has a record that this release cannot read");
  }

 private:
  [[nodiscard]] bool ok() const { return is_valid_ && in_.ok(); }

  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      const std::uint8_t byte = in_.u8();
      value |= std::uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80U) return value;
    }
    is_valid_ = false;
    return 0;
  }

  std::int64_t integer() {
    const std::uint64_t bits = varint();
    return static_cast<std::int64_t>((bits & 1U) != 0 ? ~(bits >> 1U) : bits >> 1U);
  }

  std::string_view text() { return in_.bytes(varint()); }

  wire::Value value() {
    switch (in_.u8()) {
      case kNullTag:
        return wire::Null{};
      case kIntegerTag:
        return integer();
      case kRealTag:
        return in_.f64();
      case kTextTag:
        return text();
      case kBlobTag:
        return wire::BlobBytes{text()};
      default:
        is_valid_ = false;
        return wire::Null{};
    }
  }

  std::span<const wire::Value> values(std::vector<wire::Value>& row) {
    row.resize(columns_.size());
    for (wire::Value& each : row) each = value();
    return row;
  }

  void read_table() {
    has_table_ = follows_table_ = true;
    table_ = text();
    const std::uint64_t count = varint();
    is_valid_ = is_valid_ && count <= kColumnsMax;
    columns_.clear();
    while (ok() && columns_.size() < count) columns_.push_back(text());
    error_ = text();
  }

  ChangeEvent read_rename() {
    return {.op = ChangeOp::schema, .table = text(), .new_table = text(), .sql = text()};
  }

  ChangeEvent read_event(ChangeOp op) {
    if (op == ChangeOp::schema) return {.op = op, .table = text(), .sql = text()};
    if (op == ChangeOp::load) return {.op = op};
    if (op == ChangeOp::gap)
      return {.op = op, .table = follows_table_ ? table_ : std::string_view(), .error = text()};
    is_valid_ = has_table_ && op >= ChangeOp::insert && op <= ChangeOp::remove;
    ChangeEvent event{.op = op, .table = table_, .columns = columns_, .error = error_};
    if (op != ChangeOp::insert) event.old_row_id = integer();
    if (op != ChangeOp::remove) event.new_row_id = integer();
    if (op != ChangeOp::insert) event.before = values(before_);
    if (op != ChangeOp::remove) event.after = values(after_);
    return event;
  }

  Decoder in_;
  bool is_valid_ = true;
  bool has_table_ = false;
  bool follows_table_ = false;  // The previous record was a table record.
  std::string_view table_;
  std::string_view error_;
  std::vector<std::string_view> columns_;
  std::vector<wire::Value> before_;
  std::vector<wire::Value> after_;
};

}  // namespace

std::string table_record(std::string_view name, std::span<const std::string> columns,
                         std::string_view error) {
  std::string out(1, static_cast<char>(kTableTag));
  put_text(out, name);
  put_varint(out, columns.size());
  for (const std::string& column : columns) put_text(out, column);
  put_text(out, error);
  return out;
}

void begin_row_record(std::string& out, ChangeOp op, std::int64_t old_row_id,
                      std::int64_t new_row_id) {
  out += static_cast<char>(op);
  if (op != ChangeOp::insert) put_integer(out, old_row_id);
  if (op != ChangeOp::remove) put_integer(out, new_row_id);
}

void append_change_value(std::string& out, const wire::Value& value) {
  if (const auto* integer = std::get_if<std::int64_t>(&value)) {
    out += static_cast<char>(kIntegerTag);
    put_integer(out, *integer);
  } else if (const auto* real = std::get_if<double>(&value)) {
    out += static_cast<char>(kRealTag);
    const auto bits = std::bit_cast<std::uint64_t>(*real);
    for (unsigned shift = 0; shift < 64; shift += 8) out += static_cast<char>(bits >> shift);
  } else if (const auto* text = std::get_if<std::string_view>(&value)) {
    out += static_cast<char>(kTextTag);
    put_text(out, *text);
  } else if (const auto* blob = std::get_if<wire::BlobBytes>(&value)) {
    out += static_cast<char>(kBlobTag);
    put_text(out, blob->bytes);
  } else {
    out += static_cast<char>(kNullTag);
  }
}

std::string schema_record(std::string_view table, std::string_view sql,
                          std::string_view new_table) {
  std::string out(
      1, new_table.empty() ? static_cast<char>(ChangeOp::schema) : static_cast<char>(kRenameTag));
  put_text(out, table);
  if (!new_table.empty()) put_text(out, new_table);
  put_text(out, sql);
  return out;
}

std::string load_record() {
  return {static_cast<char>(ChangeOp::load)};
}

std::string gap_record(std::string_view reason) {
  std::string out(1, static_cast<char>(ChangeOp::gap));
  put_text(out, reason);
  return out;
}

std::string renamed_rows_reason(std::string_view table, std::string_view new_table) {
  return fmt::format(
      "table {0} was renamed to {1}, and no events report the rows of {1}; read "
      "that table again",
      table, new_table);
}

Status decode_changes(std::string_view part, const std::function<void(const ChangeEvent&)>& each) {
  return PartDecoder(part).run(each);
}

std::string encode_log_state(const ChangeLogState& state) {
  Encoder out;
  out.u8(kStateFormat);
  out.u64(state.delivered);
  out.u64(state.dropped);
  return out.take();
}

Result<ChangeLogState> decode_log_state(std::int64_t floor, std::string_view bytes) {
  Decoder in(bytes);
  const std::uint8_t format = in.u8();
  const ChangeLogState state{
      .floor = static_cast<std::uint64_t>(floor), .delivered = in.u64(), .dropped = in.u64()};
  if (format == kStateFormat && in.complete()) return state;
  return fail(Errc::corrupt, "the change log has a format that this release cannot read");
}

}  // namespace lockstep::sql
