// The discovery key in Consul, through its HTTP API /v1/kv.
#pragma once

#include <memory>

#include "env/discovery.h"
#include "host/discovery/kv_connection.h"

namespace lockstep::host {

std::unique_ptr<env::LeaderKey> make_consul_key(std::unique_ptr<KvConnection> connection);

}  // namespace lockstep::host
