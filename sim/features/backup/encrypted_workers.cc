#include "sim/features/backup/encrypted_workers.h"

#include <utility>

namespace lockstep::sim {

api::EncryptionOptions simulated_encryption(std::shared_ptr<const std::string> key_file, Rng rng) {
  if (key_file->empty()) return {};
  return {.key_file = "backup.key",
          .read_keys = [key_file = std::move(key_file)] { return api::parse_key_file(*key_file); },
          .draw_salt = [salts = std::make_shared<Rng>(rng)]() -> Result<api::EncryptionSalt> {
            api::EncryptionSalt salt{};
            for (unsigned char& byte : salt) byte = static_cast<unsigned char>(salts->next());
            return salt;
          }};
}

EncryptedWorkers::EncryptedWorkers(env::StoreWorkers& workers, api::EncryptionOptions options)
    : workers_(workers), options_(std::move(options)) {}

void EncryptedWorkers::run(Job job) {
  workers_.run([job = std::move(job), options = options_](env::ObjectStore& store) mutable {
    api::EncryptedStore encrypted(store, options);
    return job(encrypted);
  });
}

}  // namespace lockstep::sim
