#include "host/store/store_config.h"

#include <utility>

#include "host/config/json_settings.h"
#include "host/store/encryption_config.h"
#include "host/store/file_store.h"
#include "host/store/gcs_store.h"
#include "host/store/s3_store.h"

namespace lockstep::host {

namespace {

Result<StoreLocation> open_plain_store(const JsonSettings& config, StoreAccess access) {
  std::string type;
  TRY(config.read("type", type));
  TRY_ASSIGN(const JsonSettings sub, config.object("sub"));
  if (type == "file") return open_file_store(sub, access);
  if (type == "s3") return open_s3_store(sub);
  if (type == "gcs") return open_gcs_store(sub);
  return config.invalid("type", R"(must be "file", "s3" or "gcs")");
}

}  // namespace

Result<StoreLocation> open_object_store(const JsonSettings& config, StoreAccess access) {
  TRY_ASSIGN(api::EncryptionOptions encryption, read_encryption_config(config));
  TRY_ASSIGN(StoreLocation location, open_plain_store(config, access));
  location.store = with_encryption(std::move(location.store), std::move(encryption));
  return location;
}

}  // namespace lockstep::host
