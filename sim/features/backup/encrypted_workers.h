// EncryptedWorkers gives the jobs of a simulated machine the server's own encryption. The key file
// is a string that the drill may change at any time, and the salts come from the seed.
#pragma once

#include <memory>
#include <string>

#include "api/encryption/encrypted_store.h"
#include "base/rng.h"
#include "env/object_store.h"

namespace lockstep::sim {

// An empty `key_file` stands for a configuration without encryption.
api::EncryptionOptions simulated_encryption(std::shared_ptr<const std::string> key_file, Rng rng);

class EncryptedWorkers final : public env::StoreWorkers {
 public:
  // `workers` outlives this object.
  EncryptedWorkers(env::StoreWorkers& workers, api::EncryptionOptions options);

  void run(Job job) override;
  [[nodiscard]] std::size_t jobs() const override { return workers_.jobs(); }
  std::shared_ptr<env::ScratchFile> scratch() override { return workers_.scratch(); }
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return workers_.describe(key);
  }

 private:
  env::StoreWorkers& workers_;
  const api::EncryptionOptions options_;
};

}  // namespace lockstep::sim
