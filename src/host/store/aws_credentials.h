// Finds AWS keys when a configuration has none, in the order of the AWS SDKs: the environment, a
// web identity (EKS), the shared credentials file, a container role (ECS, EKS Pod Identity) and an
// instance role (IMDSv2). The SDKs' environment variables apply.
#pragma once

#include <string>

#include "base/result.h"
#include "host/curl/curl_client.h"
#include "host/store/aws_signature.h"

namespace lockstep::host {

// Returns the value of an environment variable, or `otherwise` if it is unset or empty.
std::string aws_variable(const char* name, const std::string& otherwise = "");

// Blocks. Temporary keys are valid for at least five more minutes.
Result<AwsKeys> find_aws_keys(CurlClient& client, const std::string& region);

}  // namespace lockstep::host
