// Wraps a store so that it encrypts what it writes and decrypts what it reads. Names, sizes and
// labels stay visible. A store without a key file is wrapped too, so that reading an encrypted
// object says what is missing.
#pragma once

#include <memory>
#include <string>

#include "host/store/store_config.h"

namespace lockstep::host {

struct EncryptionConfig {
  // Each request reads the file again, so a rotation needs no restart. Empty: no encryption.
  std::string key_file;
  bool required = false;  // Reading an object that is not encrypted is an error.
};

// Reads the key "encryption" of a configuration, and checks the key file.
Result<EncryptionConfig> read_encryption_config(const JsonSettings& config);

std::unique_ptr<RealStore> with_encryption(std::unique_ptr<RealStore> store,
                                           EncryptionConfig config);

}  // namespace lockstep::host
