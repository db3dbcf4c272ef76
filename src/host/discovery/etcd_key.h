// The discovery key in etcd 3.4 or later, through the JSON gateway of its client port.
#pragma once

#include <memory>

#include "env/discovery.h"
#include "host/discovery/kv_connection.h"

namespace lockstep::host {

std::unique_ptr<env::LeaderKey> make_etcd_key(std::unique_ptr<KvConnection> connection);

}  // namespace lockstep::host
