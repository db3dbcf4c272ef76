// An object store in a bucket of Google Cloud Storage, through its JSON API.
#pragma once

#include "host/store/store_config.h"

namespace lockstep::host {

Result<StoreLocation> open_gcs_store(const JsonSettings& sub);

}  // namespace lockstep::host
