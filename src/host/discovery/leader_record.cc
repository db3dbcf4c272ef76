#include "host/discovery/leader_record.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include "base/base64.h"
#include "base/host_port.h"
#include "raft/membership.h"

namespace lockstep::host {

std::string encode_leader_record(const env::LeaderRecord& record) {
  boost::json::object json{
      {"id", record.id}, {"api_addr", record.api_addr}, {"addr", record.raft_addr}};
  if (record.bootstrapping) json["bootstrapping"] = true;
  if (!record.cluster_id.empty()) json["cluster_id"] = record.cluster_id;
  return boost::json::serialize(json);
}

Result<env::LeaderRecord> decode_leader_record(std::string_view base64) {
  boost::system::error_code error;
  const boost::json::value json = boost::json::parse(from_base64(base64).value_or(""), error);
  const auto text = [&](std::string_view pointer) {
    const auto* found = json.find_pointer(pointer, error);
    return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
  };
  const auto* mark = json.find_pointer("/bootstrapping", error);
  env::LeaderRecord record{text("/id"), text("/api_addr"), text("/addr"),
                           mark != nullptr && *mark == true, text("/cluster_id")};
  if (record.id.empty() || !raft::is_name(record.id) || !raft::is_name(record.raft_addr) ||
      !parse_host_port(record.raft_addr))
    return fail(Errc::corrupt,
                "its value is not a JSON object with the \"id\" and \"addr\" of a node. Delete the "
                "key or change -disco-key");
  return record;
}

}  // namespace lockstep::host
