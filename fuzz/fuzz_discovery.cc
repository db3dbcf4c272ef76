// Responses of discovery services: any bytes are SRV records, a leader record, or an error.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/base64.h"
#include "base/check.h"
#include "host/discovery/dns_lookup.h"
#include "host/discovery/leader_record.h"

namespace {

lockstep::Result<lockstep::env::LeaderRecord> decode(std::string_view json) {
  std::string base64;
  lockstep::append_base64(base64, json);
  return lockstep::host::decode_leader_record(base64);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (const auto targets = lockstep::host::parse_srv_response({data, size})) {
    for (const lockstep::HostPort& target : *targets) {
      CHECK(!target.host.empty());
      for (const char character : target.host) CHECK(character >= ' ');
    }
  }
  const auto record = decode(std::string(data, data + size));
  if (!record) return 0;
  const auto again = decode(lockstep::host::encode_leader_record(*record));
  CHECK(again && again->id == record->id && again->raft_addr == record->raft_addr &&
        again->bootstrapping == record->bootstrapping);
  return 0;
}
