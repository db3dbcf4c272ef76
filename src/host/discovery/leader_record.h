// The value of the discovery key, as rqlite stores it: {"id": ..., "api_addr": ..., "addr": ...}.
// Lockstep adds "bootstrapping": true until the first leader is elected, and "cluster_id" from then
// on.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "env/discovery.h"

namespace lockstep::host {

std::string encode_leader_record(const env::LeaderRecord& record);
// Takes the value in base64, as both etcd and Consul return it.
Result<env::LeaderRecord> decode_leader_record(std::string_view base64);

}  // namespace lockstep::host
