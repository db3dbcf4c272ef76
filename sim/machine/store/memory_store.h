// An object store and a file in memory, without latency, for checks that run a blocking restore
// outside the simulated machines.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "env/disk.h"
#include "env/object_store.h"

namespace lockstep::sim {

// It can only be read. The caller owns the bytes of the objects.
class MemoryStore final : public env::ObjectStore {
 public:
  Status get(const std::string& key, const env::ObjectSink& sink) override {
    if (read_failure) return std::unexpected(*read_failure);
    const auto found = objects.find(key);
    return found == objects.end() ? fail(Errc::not_found, key) : sink(found->second);
  }
  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    for (const auto& [key, bytes] : objects) {
      if (!key.starts_with(prefix) || key <= after) continue;
      const auto hidden = unlisted.find(key);
      if (hidden != unlisted.end() && hidden->second-- > 0) continue;
      if (!visit(key)) break;
    }
    return {};
  }
  Result<env::ObjectInfo> stat(const std::string& key) override {
    const auto found = objects.find(key);
    if (found == objects.end()) return fail(Errc::not_found, key + " does not exist");
    return env::ObjectInfo{.bytes = found->second.size()};
  }
  Status put_stream(const std::string& key, const env::ObjectSource& /*source*/,
                    const env::PutOptions& /*options*/) override {
    return unsupported(key);
  }
  Status remove(const std::string& key) override { return unsupported(key); }
  [[nodiscard]] std::string describe(const std::string& key) const override { return key; }

  std::map<std::string, std::string_view> objects;
  std::map<std::string, int> unlisted;  // How many more listings lack the key.
  std::optional<Error> read_failure;

 private:
  static std::unexpected<Error> unsupported(const std::string& key) {
    return fail(Errc::refused, "only reading and listing are allowed for " + key);
  }
};

class MemoryFile final : public env::File {
 public:
  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
    return offset > bytes.size() ? 0 : bytes.copy(into.data(), into.size(), offset);
  }
  Status write(std::uint64_t offset, std::string_view written) override {
    if (offset > bytes.size()) bytes.resize(offset);
    bytes.replace(offset, written.size(), written);
    return {};
  }
  Status sync() override { return {}; }
  Status truncate(std::uint64_t size) override {
    bytes.resize(size);
    return {};
  }
  Result<std::uint64_t> size() override { return bytes.size(); }

  std::string bytes;
};

}  // namespace lockstep::sim
