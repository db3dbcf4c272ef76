// Opens the object store that a configuration file names: a directory, an S3 bucket or a Google
// Cloud Storage bucket.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "env/object_store.h"

namespace lockstep::host {

class JsonSettings;

class RealStore : public env::ObjectStore {
 public:
  // Makes the current call and all later ones fail with Errc::cancelled. Any thread.
  virtual void cancel() = 0;
};

enum class StoreAccess { read, write };

struct StoreLocation {
  std::unique_ptr<RealStore> store;
  std::string key;  // "sub.path" for S3, and "sub.name" for the others. Never empty.
};

// Builds a store from the keys "type", "sub" and "encryption" of a configuration, without using the
// network. For StoreAccess::write, a directory is created and tested. Errors name the key.
Result<StoreLocation> open_object_store(const JsonSettings& config, StoreAccess access);

}  // namespace lockstep::host
