#include "api/life/recovery_file.h"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "api/json/json_syntax.h"
#include "base/host_port.h"

namespace lockstep::api {

namespace {

bool is_connectable(const HostPort& address) {
  return address.port != 0 && !address.host.empty() && address.host != "0.0.0.0" &&
         address.host != "::";
}

// Unknown keys are refused, so that a misspelt one does not silently mean something else.
Result<raft::Member> parse_member(const boost::json::value& value) {
  const auto bad = [](std::string what) { return fail(Errc::invalid, std::move(what)); };
  const auto* object = value.if_object();
  if (object == nullptr) return bad(R"(must be an object with "id" and "address")");
  raft::Member member;
  for (const auto& [key, field] : *object) {
    if (key == "id" && field.is_string()) {
      member.id.value = field.get_string();
    } else if (key == "address" && field.is_string()) {
      member.address = field.get_string();
    } else if (key == "non_voter" && field.is_bool()) {
      member.voter = !field.get_bool();
    } else if (key == "id" || key == "address") {
      return bad('"' + std::string(key) + "\" must be a string: put the value in double quotes");
    } else if (key == "non_voter") {
      return bad(R"("non_voter" must be true or false, without quotes)");
    } else {
      return bad("unknown key \"" + std::string(key) +
                 R"("; the keys are "id", "address" and "non_voter")");
    }
  }
  if (member.id.value.empty()) return bad(R"("id" is missing or empty)");
  if (member.address.empty()) return bad(R"("address" is missing or empty)");
  if (!raft::is_name(member.id.value) || !raft::is_name(member.address))
    return bad("the id or address is longer than " + std::to_string(raft::kNameBytesMax) +
               " bytes");
  TRY_ASSIGN(const HostPort address, parse_host_port(member.address));
  if (!is_connectable(address))
    return bad("other nodes cannot connect to " + member.address +
               "; give the node's advertised Raft address");
  return member;
}

}  // namespace

Status check_recovery_lists(const raft::Membership& members, const NodeId& self,
                            const std::string& raft_addr) {
  const auto* member = members.find(self);
  if (member == nullptr)
    return fail(Errc::invalid, "this node, " + self.value +
                                   ", is not among the members; add it, or check -node-id");
  if (member->address != raft_addr)
    return fail(Errc::invalid, "this node, " + self.value + ", is listed at " + member->address +
                                   " but advertises " + raft_addr +
                                   "; correct the file or -raft-adv-addr");
  return {};
}

Result<raft::Membership> parse_recovery_members(std::string_view text) {
  TRY_ASSIGN(text, checked_json(text));
  const auto parsed = boost::json::parse({text.data(), text.size()});
  const auto* list = parsed.if_array();
  if (list == nullptr || list->empty())
    return fail(Errc::invalid, "must be an array with at least one member");
  raft::Membership members;
  for (const auto& each : *list) {
    auto entry = parse_member(each);
    if (!entry)
      return fail(Errc::invalid, "entry " + std::to_string(members.members.size() + 1) + ": " +
                                     entry.error().text);
    raft::Member& member = *entry;
    for (const auto& other : members.members) {
      if (other.id == member.id)
        return fail(Errc::invalid, "id " + member.id.value + " is listed twice");
      if (other.address == member.address)
        return fail(Errc::invalid, "address " + member.address + " is listed twice");
    }
    members.put(std::move(member));
  }
  if (members.voter_count() == 0) return fail(Errc::invalid, "at least one member must be a voter");
  return members;
}

bool is_recovered(const node::NodeStatus& status) {
  return status.leader && !status.recovering;
}

}  // namespace lockstep::api
