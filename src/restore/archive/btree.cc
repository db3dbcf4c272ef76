#include "restore/archive/btree.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <set>
#include <span>

#include "base/check.h"
#include "sql/util/file_header.h"

namespace lockstep::restore {
namespace {

constexpr char kIndexInterior = 2;
constexpr char kTableInterior = 5;
constexpr char kIndexLeaf = 10;
constexpr char kTableLeaf = 13;
constexpr std::uint64_t kUsable = wire::kPageSize;
constexpr std::uint64_t kOverflowBytes = kUsable - 4;

std::unexpected<Error> malformed_page(std::uint32_t number) {
  return fail(Errc::corrupt, fmt::format("page {} of the database is malformed", number));
}

// Consumes a variable-length integer, or as much of it as there is.
std::uint64_t take_varint(std::string_view& bytes) {
  std::uint64_t value = 0;
  for (int i = 0; i < 9 && !bytes.empty(); ++i) {
    const auto byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    value = i == 8 ? (value << 8U) | byte : (value << 7U) | (byte & 0x7fU);
    if (byte < 0x80) break;
  }
  return value;
}

std::uint64_t local_bytes(std::uint64_t record, bool is_table) {
  const std::uint64_t most = is_table ? kUsable - 35 : (kUsable - 12) * 64 / 255 - 23;
  constexpr std::uint64_t kLeast = (kUsable - 12) * 32 / 255 - 23;
  if (record <= most) return record;
  const std::uint64_t surplus = kLeast + (record - kLeast) % kOverflowBytes;
  return surplus <= most ? surplus : kLeast;
}

struct RecordField {
  std::uint64_t type = 0;
  std::string_view bytes;

  // It is 0 for a value of another type.
  [[nodiscard]] std::int64_t integer() const {
    constexpr std::uint64_t kLongestInteger = 6;
    constexpr std::uint64_t kOne = 9;
    if (type == 0 || type > kLongestInteger) return type == kOne ? 1 : 0;
    std::uint64_t value = static_cast<unsigned char>(bytes.front()) >= 0x80 ? ~std::uint64_t{0} : 0;
    for (const char byte : bytes) value = (value << 8U) | static_cast<unsigned char>(byte);
    return static_cast<std::int64_t>(value);
  }
};

// Visits the first `columns` fields of each row of a table.
class RecordReader {
 public:
  using Visit = std::function<void(std::span<const RecordField>)>;

  RecordReader(env::File& file, std::size_t columns, Visit visit)
      : file_(file), fields_(columns), visit_(std::move(visit)) {}

  Status walk(std::uint32_t number, unsigned depth) {
    if (depth > kBtreeDepthMax || !visited_.insert(number).second) return malformed_page(number);
    BtreePage page;
    TRY(page.read(file_, number));
    TRY_ASSIGN(const auto children, page.children());
    for (const std::uint32_t child : children) TRY(walk(child, depth + 1));
    for (std::uint32_t i = 0; i < page.rows(); ++i) {
      TRY_ASSIGN(const BtreePage::Cell cell, page.row(i));
      TRY_ASSIGN(const std::string record, whole_record(cell));
      if (!add(record)) return malformed_page(number);
    }
    return {};
  }

  [[nodiscard]] const std::set<std::uint32_t>& visited() const { return visited_; }

 private:
  Result<std::string> whole_record(const BtreePage::Cell& cell) {
    std::string record(cell.local);
    wire::Page page;
    for (std::uint32_t next = cell.overflow; record.size() < cell.bytes;
         next = sql::big32(page.data())) {
      if (next == 0 || !visited_.insert(next).second) return malformed_page(next);
      TRY(env::read_exactly(file_, (next - 1) * kUsable, page));
      record.append(page.data() + 4, std::min(kOverflowBytes, cell.bytes - record.size()));
    }
    return record;
  }

  bool add(std::string_view record) {
    constexpr std::array<std::uint64_t, 12> kFixedBytes{0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0};
    std::string_view types = record;
    std::uint64_t at = take_varint(types);
    for (RecordField& field : fields_) {
      const std::uint64_t type = take_varint(types);
      const std::uint64_t bytes = type < kFixedBytes.size() ? kFixedBytes[type] : (type - 12) / 2;
      if (at > record.size() || bytes > record.size() - at) return false;
      field = {.type = type, .bytes = record.substr(at, bytes)};
      at += bytes;
    }
    visit_(fields_);
    return true;
  }

  env::File& file_;
  std::vector<RecordField> fields_;
  Visit visit_;
  std::set<std::uint32_t> visited_;
};

}  // namespace

Status BtreePage::read(env::File& file, std::uint32_t number) {
  number_ = number;
  header_ = number == 1 ? sql::kHeaderBytes : 0;
  if (number == 0) return malformed_page(number);
  TRY(env::read_exactly(file, (number - 1) * kUsable, bytes_));
  const char type = bytes_[header_];
  if (!is_leaf() && type != kIndexInterior && type != kTableInterior) return malformed_page(number);
  if (header_ + 12 + 2 * std::size_t{cells()} > kUsable) return malformed_page(number);
  return {};
}

bool BtreePage::is_leaf() const {
  return bytes_[header_] == kIndexLeaf || bytes_[header_] == kTableLeaf;
}

std::uint32_t BtreePage::cells() const {
  return sql::big16(&bytes_[header_ + 3]);
}

std::uint32_t BtreePage::rows() const {
  return bytes_[header_] == kTableInterior ? 0 : cells();
}

// From the start of the cell to the end of the page, which is at least 4 bytes.
Result<std::string_view> BtreePage::cell_bytes(std::uint32_t position) const {
  CHECK(position < cells());
  const std::size_t pointers = header_ + (is_leaf() ? 8 : 12);
  const std::uint32_t offset = sql::big16(&bytes_[pointers + 2 * std::size_t{position}]);
  if (offset + 4 > kUsable) return malformed_page(number_);
  return std::string_view(bytes_.data() + offset, kUsable - offset);
}

Result<std::vector<std::uint32_t>> BtreePage::children() const {
  std::vector<std::uint32_t> children;
  if (is_leaf()) return children;
  children.reserve(cells() + 1);
  for (std::uint32_t i = 0; i < cells(); ++i) {
    TRY_ASSIGN(const std::string_view cell, cell_bytes(i));
    children.push_back(sql::big32(cell.data()));
  }
  children.push_back(sql::big32(&bytes_[header_ + 8]));
  return children;
}

Result<BtreePage::Cell> BtreePage::row(std::uint32_t position) const {
  TRY_ASSIGN(std::string_view bytes, cell_bytes(position));
  if (!is_leaf()) bytes.remove_prefix(4);
  const bool is_table = bytes_[header_] == kTableLeaf;
  Cell cell;
  cell.bytes = take_varint(bytes);
  if (is_table) cell.rowid = static_cast<std::int64_t>(take_varint(bytes));
  const std::uint64_t local = local_bytes(cell.bytes, is_table);
  if (local + (local < cell.bytes ? 4 : 0) > bytes.size()) return malformed_page(number_);
  cell.local = bytes.substr(0, local);
  if (local < cell.bytes) cell.overflow = sql::big32(&bytes[local]);
  return cell;
}

Result<std::vector<SchemaRow>> read_schema(env::File& file) {
  TRY_ASSIGN(const std::uint64_t bytes, file.size());
  std::vector<SchemaRow> objects;
  // The columns are type, name, tbl_name, rootpage and sql.
  RecordReader reader(file, 5, [&objects](std::span<const RecordField> row) {
    objects.push_back({.type = std::string(row[0].bytes),
                       .name = std::string(row[1].bytes),
                       .root = static_cast<std::uint32_t>(row[3].integer()),
                       .sql = std::string(row[4].bytes)});
  });
  if (bytes > 0) TRY(reader.walk(1, 0));
  return objects;
}

Result<StoredCounters> read_counters(env::File& file, std::uint32_t root) {
  StoredCounters counters;
  RecordReader reader(file, 2, [&counters](std::span<const RecordField> row) {
    counters.values.emplace_back(row[0].bytes, row[1].integer());
  });
  TRY(reader.walk(root, 0));
  counters.pages = reader.visited();
  return counters;
}

}  // namespace lockstep::restore
