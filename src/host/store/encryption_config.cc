#include "host/store/encryption_config.h"

#include <fmt/format.h>
#include <openssl/rand.h>

#include <cstddef>
#include <string>
#include <utility>

#include "host/config/json_settings.h"
#include "host/os/small_file.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kKeyFileBytesMax = std::size_t{64} << 10U;

Result<api::KeyFile> read_key_file(const std::string& path) {
  const auto text = read_small_file(path, kKeyFileBytesMax);
  if (!text) return fail(Errc::invalid, "cannot read the key file: " + text.error().text);
  auto keys = api::parse_key_file(*text);
  if (keys) return keys;
  return fail(Errc::invalid,
              fmt::format("cannot use the key file {}: {}", path, keys.error().text));
}

Result<api::EncryptionSalt> draw_encryption_salt() {
  api::EncryptionSalt salt{};
  if (RAND_bytes(salt.data(), static_cast<int>(salt.size())) != 1)
    return fail(Errc::io, "OpenSSL cannot draw random bytes for the encryption");
  return salt;
}

// Owns a store, and sends every request through the encryption.
class RealEncryptedStore final : public RealStore {
 public:
  RealEncryptedStore(std::unique_ptr<RealStore> store, api::EncryptionOptions options)
      : plain_(std::move(store)), encrypted_(*plain_, std::move(options)) {}

  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override {
    return encrypted_.put_stream(key, source, options);
  }
  Status get(const std::string& key, const env::ObjectSink& sink) override {
    return encrypted_.get(key, sink);
  }
  Result<env::ObjectInfo> stat(const std::string& key) override { return encrypted_.stat(key); }
  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    return encrypted_.list(prefix, after, visit);
  }
  Status remove(const std::string& key) override { return encrypted_.remove(key); }
  Status copy(const std::string& from, const std::string& to, const env::PutOptions& options,
              env::ScratchFile& scratch) override {
    return encrypted_.copy(from, to, options, scratch);
  }
  Result<env::KeyIds> key_ids() override { return encrypted_.key_ids(); }
  void cancel() override { plain_->cancel(); }
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return plain_->describe(key);
  }

 private:
  const std::unique_ptr<RealStore> plain_;
  api::EncryptedStore encrypted_;
};

}  // namespace

Result<api::EncryptionOptions> read_encryption_config(const JsonSettings& config) {
  if (!config.has("encryption")) return api::EncryptionOptions{};
  TRY_ASSIGN(const JsonSettings json, config.object("encryption"));
  TRY(json.allow_only({"key_file", "required"}));
  api::EncryptionOptions encryption;
  TRY(json.read("key_file", encryption.key_file));
  TRY(json.read("required", encryption.required));
  if (encryption.key_file.empty())
    return json.invalid("key_file", "is required: the path of a file with a key");
  // A key that was given in place of the path must not reach the log.
  if (api::parse_key_file(encryption.key_file))
    return json.invalid("key_file", "must be the path of a file, not the key itself");
  encryption.read_keys = [path = encryption.key_file] { return read_key_file(path); };
  encryption.draw_salt = draw_encryption_salt;
  if (const auto keys = encryption.read_keys(); !keys)
    return json.invalid("key_file", "is not usable: " + keys.error().text);
  return encryption;
}

std::unique_ptr<RealStore> with_encryption(std::unique_ptr<RealStore> store,
                                           api::EncryptionOptions options) {
  return std::make_unique<RealEncryptedStore>(std::move(store), std::move(options));
}

}  // namespace lockstep::host
