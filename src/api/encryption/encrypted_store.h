// EncryptedStore wraps a store so that it encrypts what it writes and decrypts what it reads.
// Names, sizes and labels stay visible. A store without a key file is wrapped too, so that reading
// an encrypted object says what is missing.
#pragma once

#include <functional>
#include <string>

#include "api/encryption/encryption.h"
#include "env/object_store.h"

namespace lockstep::api {

struct EncryptionOptions {
  std::string key_file = {};  // Its name, for messages. Empty: no encryption.
  bool required = false;      // Reading an object that is not encrypted is an error.
  // Each request reads the key file again, so a rotation needs no restart.
  std::function<Result<KeyFile>()> read_keys = {};
  std::function<Result<EncryptionSalt>()> draw_salt = {};
};

class EncryptedStore final : public env::ObjectStore {
 public:
  // `store` outlives this object.
  EncryptedStore(env::ObjectStore& store, EncryptionOptions options);

  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override;
  Status get(const std::string& key, const env::ObjectSink& sink) override;
  Result<env::ObjectInfo> stat(const std::string& key) override;
  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    return store_.list(prefix, after, visit);
  }
  Status remove(const std::string& key) override { return store_.remove(key); }
  Status copy(const std::string& from, const std::string& to, const env::PutOptions& options,
              env::ScratchFile& scratch) override;
  Result<env::KeyIds> key_ids() override;
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return store_.describe(key);
  }

 private:
  // Returns "" if the object has no intact encryption header.
  Result<std::string> key_in_header(const std::string& key);

  env::ObjectStore& store_;
  const EncryptionOptions options_;
};

}  // namespace lockstep::api
