// The key "encryption" of a store's configuration, and the key file and random numbers that the
// server gives to api::EncryptedStore.
#pragma once

#include <memory>

#include "api/encryption/encrypted_store.h"
#include "host/store/store_config.h"

namespace lockstep::host {

// It also checks the key file.
Result<api::EncryptionOptions> read_encryption_config(const JsonSettings& config);

std::unique_ptr<RealStore> with_encryption(std::unique_ptr<RealStore> store,
                                           api::EncryptionOptions options);

}  // namespace lockstep::host
