// An object store in a bucket of Amazon S3 or of a compatible server.
#pragma once

#include "host/store/store_config.h"

namespace lockstep::host {

Result<StoreLocation> open_s3_store(const JsonSettings& sub);

}  // namespace lockstep::host
