#include "host/backup/object_store.h"

#include <utility>

#include "host/backup/file_store.h"
#include "host/backup/gcs_store.h"
#include "host/backup/s3_store.h"
#include "host/config/json_settings.h"

namespace lockstep::host {

Status ObjectStore::put(const std::string& key, std::string_view bytes) {
  return put_stream(
      key, [&]() -> Result<std::string_view> { return std::exchange(bytes, {}); }, "");
}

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
