// Reads the value of -cdc-config (docs/guide/changes.md).
#pragma once

#include <memory>
#include <string>

#include "api/changes/change_service.h"
#include "base/log.h"
#include "base/result.h"
#include "host/curl/curl_client.h"

namespace lockstep::host {

struct CdcConfig {
  std::shared_ptr<api::ChangeService> service = std::make_shared<api::ChangeService>();
  std::string endpoint;  // "feed", "stdout" or a URL, which may hold secrets.
  CurlTls tls;
  Duration transmit_timeout = seconds(5);
};

// `flag` is an endpoint or the name of a JSON file. An error names the file, the key and the
// reason, and quotes no value.
Result<CdcConfig> read_cdc_config(const std::string& flag);

// Makes the table filter, if there is one, log the first 20 tables that it excludes, once each. The
// line is a warning while the filter has matched no table. `log` must outlive `capture`, and is
// written on the execute worker.
void log_excluded_tables(sql::CaptureOptions& capture, LogSink& log);

}  // namespace lockstep::host
