// Any bytes as an archive: listing and restoring must not crash, and a restore that
// succeeds must have the size that it reports.
//
// The input is a sequence of objects, each a string with its name and a string with its body. The
// body is also tried as a whole object, and is then given a valid header and checksum.
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/check.h"
#include "base/codec.h"
#include "restore/archive/restore.h"

namespace lockstep {
namespace {

class SmallFile final : public env::File {
 public:
  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
    return offset > bytes_.size() ? 0 : bytes_.copy(into.data(), into.size(), offset);
  }
  Status write(std::uint64_t offset, std::string_view bytes) override {
    if (offset + bytes.size() > bytes_.size()) TRY(truncate(offset + bytes.size()));
    bytes_.replace(offset, bytes.size(), bytes);
    return {};
  }
  Status sync() override { return {}; }
  Status truncate(std::uint64_t size) override {
    if (size > 1U << 20U) return fail(Errc::no_space, "the disk is full");
    bytes_.resize(size);
    return {};
  }
  Result<std::uint64_t> size() override { return bytes_.size(); }

 private:
  std::string bytes_;
};

void try_restore(const node::ArchiveHistory& history, const restore::RestorePoint& point,
                 const std::map<std::string, std::string>& objects) {
  SmallFile file;
  const auto read = [&objects](const std::string& name) { return objects.at(name); };
  if (const auto restored = restore::restore_archive(history, point, read, file))
    CHECK(file.size() == std::uint64_t{restored->state.pages} * wire::kPageSize);
}

}  // namespace
}  // namespace lockstep

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace lockstep;
  std::map<std::string, std::string> objects;
  std::vector<std::string> names;
  for (Decoder in({reinterpret_cast<const char*>(data), size}); in.ok() && !in.at_end();) {
    const std::string& name = names.emplace_back(in.string());
    const std::string_view body = in.string();
    std::ignore = node::decode_object(name, body);
    objects[name] = node::encode_object(name, body);
  }
  const auto histories = node::read_catalog(names);
  for (const node::ArchiveHistory& history : histories) {
    if (history.bases.empty()) continue;
    std::ignore = history.foreign_keys_at(history.bases.front().first);
    try_restore(history, {.index = node::state_index(*history.tail())}, objects);
    for (const node::RestorableRange& range : history.ranges())
      try_restore(history, {.time = range.until}, objects);
  }
  return 0;
}
