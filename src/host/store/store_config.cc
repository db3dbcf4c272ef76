#include "host/store/store_config.h"

#include "host/config/json_settings.h"
#include "host/store/file_store.h"
#include "host/store/gcs_store.h"
#include "host/store/s3_store.h"

namespace lockstep::host {

Result<StoreLocation> open_object_store(const JsonSettings& config, StoreAccess access) {
  std::string type;
  TRY(config.read("type", type));
  TRY_ASSIGN(const JsonSettings sub, config.object("sub"));
  if (type == "file") return open_file_store(sub, access);
  if (type == "s3") return open_s3_store(sub);
  if (type == "gcs") return open_gcs_store(sub);
  return config.invalid("type", R"(must be "file", "s3" or "gcs")");
}

}  // namespace lockstep::host
