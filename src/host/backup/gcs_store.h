// An object store in a bucket of Google Cloud Storage, through its JSON API.
#pragma once

#include "host/backup/object_store.h"

namespace lockstep::host {

Result<StoreLocation> open_gcs_store(const JsonSettings& sub);

}  // namespace lockstep::host
