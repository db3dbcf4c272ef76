#include "tests/migration/support.h"

#include <gtest/gtest.h>
#include <zlib.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/codec.h"
#include "migration/inflate.h"
#include "sql/database.h"
#include "wire/command.h"

namespace lockstep::migration::test {
namespace {

constexpr std::size_t kPageBytes = 4096;

class MemoryFile final : public env::File {
 public:
  explicit MemoryFile(std::string bytes) : bytes_(std::move(bytes)) {}
  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
    if (offset >= bytes_.size()) return 0;
    return bytes_.copy(into.data(), into.size(), offset);
  }
  Status write(std::uint64_t, std::string_view) override { return fail(Errc::io, "written"); }
  Status sync() override { return fail(Errc::io, "written"); }
  Status truncate(std::uint64_t) override { return fail(Errc::io, "written"); }
  Result<std::uint64_t> size() override { return bytes_.size(); }

 private:
  std::string bytes_;
};

std::string big(std::uint64_t value, unsigned bytes) {
  std::string text;
  for (unsigned i = bytes; i-- > 0;) text += static_cast<char>(value >> (8 * i));
  return text;
}

// MessagePack, in the older form.
std::string text(std::string_view bytes) {
  return '\xdb' + big(bytes.size(), 4) + std::string(bytes);
}
std::string integer(std::uint64_t value) {
  return '\xcf' + big(value, 8);
}

// Protocol Buffers: a varint, and a field that has a length.
std::string varint(std::uint64_t value) {
  std::string out;
  for (; value >= 0x80; value >>= 7) out += static_cast<char>(value | 0x80);
  return out + static_cast<char>(value);
}
std::string number(unsigned field, std::uint64_t value) {
  return varint(field << 3) + varint(value);
}
std::string message(unsigned field, std::string_view bytes) {
  return varint(field << 3 | 2) + varint(bytes.size()) + std::string(bytes);
}

std::string page(std::uint64_t id, std::uint16_t flags, std::size_t elements, std::string body) {
  Encoder out;
  out.u64(id);
  out.u32(flags | static_cast<std::uint32_t>(elements) << 16);
  const std::size_t pages = (16 + body.size() + kPageBytes - 1) / kPageBytes;
  out.u32(static_cast<std::uint32_t>(pages - 1));
  out.bytes(body);
  std::string whole = out.take();
  whole.resize(pages * kPageBytes);
  return whole;
}

struct Pair {
  std::uint32_t flags = 0;
  std::string key;
  std::string value;
};

std::string leaf(std::uint64_t id, const std::vector<Pair>& pairs) {
  Encoder elements;
  std::string data;
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    elements.u32(pairs[i].flags);
    elements.u32(static_cast<std::uint32_t>((pairs.size() - i) * 16 + data.size()));
    elements.u32(static_cast<std::uint32_t>(pairs[i].key.size()));
    elements.u32(static_cast<std::uint32_t>(pairs[i].value.size()));
    data += pairs[i].key + pairs[i].value;
  }
  return page(id, 2, pairs.size(), elements.take() + data);
}

std::string meta(std::uint64_t id, std::uint64_t pages) {
  Encoder out;
  out.u32(0xED0CDAED);
  out.u32(2);
  out.u32(kPageBytes);
  out.u32(0);
  for (const std::uint64_t word : {std::uint64_t{2}, std::uint64_t{0}, std::uint64_t{0}, pages, id})
    out.u64(word);
  std::uint64_t hash = 14'695'981'039'346'656'037ULL;
  for (const char c : out.view())
    hash = (hash ^ static_cast<unsigned char>(c)) * 1'099'511'628'211ULL;
  out.u64(hash);
  return page(id, 4, 0, out.take());
}

}  // namespace

Result<std::vector<std::string>> MemorySource::list(const std::string& folder) {
  const std::string prefix = folder.empty() ? "" : folder + "/";
  std::vector<std::string> names;
  for (const auto& [path, bytes] : files) {
    if (!path.starts_with(prefix)) continue;
    const std::string name =
        path.substr(prefix.size(), path.find('/', prefix.size()) - prefix.size());
    if (names.empty() || names.back() != name) names.push_back(name);
  }
  if (names.empty()) return fail(Errc::not_found, folder + " is not there");
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
  return names;
}

Result<std::unique_ptr<env::File>> MemorySource::open(const std::string& path) {
  const auto found = files.find(path);
  if (found == files.end()) return fail(Errc::not_found, path + " is not there");
  return std::make_unique<MemoryFile>(found->second);
}

void MemorySource::move(const std::string& from, const std::string& to) {
  std::map<std::string, std::string> moved;
  for (auto& [path, bytes] : files)
    moved[path.starts_with(from) ? to + path.substr(from.size()) : path] = std::move(bytes);
  files = std::move(moved);
}

MemorySource sample(const std::string& name) {
  namespace fs = std::filesystem;
  MemorySource source;
  const fs::path root = fs::path(LOCKSTEP_TEST_DATA) / "migration" / name;
  for (const auto& each : fs::recursive_directory_iterator(root)) {
    if (!each.is_regular_file()) continue;
    std::stringstream bytes;
    bytes << std::ifstream(each.path(), std::ios::binary).rdbuf();
    fs::path path = fs::relative(each.path(), root);
    auto plain = inflate(bytes.str(), 1u << 30);
    EXPECT_TRUE(plain) << each.path();
    source.files[path.replace_extension().string()] = plain.value_or("");
  }
  EXPECT_FALSE(source.files.empty()) << root;
  return source;
}

MemorySource external_sample(const std::string& name) {
  namespace fs = std::filesystem;
  MemorySource source;
  const char* const external = std::getenv("LOCKSTEP_EXTERNAL_DATA");
  if (external == nullptr) return source;
  const fs::path root = fs::path(external) / "rqlite-folders" / name;
  if (!fs::is_directory(root)) return source;
  for (const auto& each : fs::recursive_directory_iterator(root)) {
    if (!each.is_regular_file()) continue;
    std::stringstream bytes;
    bytes << std::ifstream(each.path(), std::ios::binary).rdbuf();
    source.files[fs::relative(each.path(), root).string()] = bytes.str();
  }
  return source;
}

std::string bolt_file(const std::vector<Entry>& entries) {
  std::vector<Pair> log;
  for (const Entry& each : entries) {
    std::string value = '\x85' + text("Index") + integer(each.index) + text("Term") + integer(1) +
                        text("Type") + integer(each.type) + text("Data") + text(each.data) +
                        text("AppendedAt") + text(big(each.unix_seconds, 8));
    log.push_back({.flags = 0, .key = big(each.index, 8), .value = std::move(value)});
  }
  Encoder bucket;
  bucket.u64(3);
  bucket.u64(0);
  const std::string logs = leaf(3, log);
  const std::uint64_t pages = 3 + logs.size() / kPageBytes;
  return meta(0, pages) + meta(1, pages) +
         leaf(2, {{.flags = 1, .key = "logs", .value = bucket.take()}}) + logs;
}

std::string execute(const std::vector<std::string>& texts, Form form) {
  std::string request = form.transaction ? number(1, 1) : "";
  for (const std::string& sql : texts)
    request += message(2, message(1, sql) + (form.returns_rows ? number(3, 1) : ""));
  if (form.timeout_ns != 0) request += number(3, form.timeout_ns);
  return number(1, form.request ? 6 : 2) + message(2, message(1, request));
}

std::string load(std::string_view file) {
  return number(1, 4) + message(2, gzipped(message(1, std::string(file))));
}

std::string load_chunk(std::uint64_t sequence, std::string_view bytes, bool is_last) {
  const std::string chunk = message(1, "stream") + number(2, sequence) +
                            number(3, is_last ? 1 : 0) + message(4, gzipped(bytes));
  return number(1, 7) + message(2, chunk);
}

std::string gzipped(std::string_view bytes) {
  z_stream stream{};
  EXPECT_EQ(deflateInit2(&stream, 9, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
  std::string out(deflateBound(&stream, bytes.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  EXPECT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

Result<Report> converted(MemorySource& source, sim::SimDisk& disk, Options options) {
  options.seed = 1;
  return convert_folder(source, disk, options);
}

std::string rows(sim::SimDisk& disk, const std::string& sql) {
  const auto database = sql::Database::open(disk, {});
  if (!database) return database.error().text;
  const auto reader = (*database)->new_reader();
  wire::CommandWriter question(wire::CommandKind::query, false, false, {});
  question.statement(sql);
  const auto answer = (*reader)->query(question.take());
  if (!answer) return answer.error().text;
  const auto& outcome = answer->statements.at(0).outcome;
  if (const auto* error = std::get_if<sql::SqlError>(&outcome)) return error->text;
  const auto& found = std::get<sql::Rows>(outcome);
  std::string text;
  for (std::size_t i = 0; i < found.cells.size(); ++i) {
    if (i > 0) text += i % found.columns.size() == 0 ? ' ' : '|';
    const sql::Cell& cell = found.cells[i];
    if (const auto* number = std::get_if<std::int64_t>(&cell)) text += std::to_string(*number);
    if (const auto* string = std::get_if<std::string>(&cell)) text += *string;
  }
  return text;
}

}  // namespace lockstep::migration::test
