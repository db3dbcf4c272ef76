#include "host/server/recovery_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "api/json/json_syntax.h"
#include "host/os/address.h"
#include "host/os/small_file.h"

namespace lockstep::host {

namespace {

constexpr std::size_t kPeersFileBytesMax = 1u << 20;

std::string folder_of(const std::string& data_folder) {
  return data_folder + "/raft";
}
std::string path_of(const std::string& data_folder) {
  return folder_of(data_folder) + "/peers.json";
}

std::unexpected<Error> bad_peers_file(const std::string& path, std::string_view what) {
  return fail(Errc::io, path + " " + std::string(what) + ": " + std::strerror(errno));
}

// A misspelt name must not silently mean something else: unknown ones are refused.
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
  if (is_wildcard(address) || address.port == 0)
    return bad("other nodes cannot connect to " + member.address +
               "; give the node's advertised Raft address");
  return member;
}

Status check_self(const raft::Membership& members, const NodeId& self,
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

}  // namespace

Result<raft::Membership> parse_recovery_members(std::string_view text) {
  TRY_ASSIGN(text, api::checked_json(text));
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

Result<std::optional<raft::Membership>> read_recovery_file(const std::string& data_folder,
                                                           const NodeId& self,
                                                           const std::string& raft_addr) {
  const std::string path = path_of(data_folder);
  auto text = read_small_file(path, kPeersFileBytesMax);
  if (!text && text.error().code == Errc::not_found) return std::nullopt;
  if (!text) return std::unexpected(std::move(text).error());
  const auto named = [&](const Error& error) { return fail(error.code, path + ": " + error.text); };
  auto members = parse_recovery_members(*text);
  if (!members) return named(members.error());
  if (const auto fits = check_self(*members, self, raft_addr); !fits) return named(fits.error());
  return std::move(*members);
}

bool is_recovered(const node::NodeStatus& status) {
  return status.leader && !status.recovering;
}

Status finish_recovery_file(const std::string& data_folder) {
  const std::string folder = folder_of(data_folder);
  if (::rename(path_of(data_folder).c_str(), (folder + "/peers.info").c_str()) != 0)
    return bad_peers_file(path_of(data_folder), "cannot be renamed");
  const int fd = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return bad_peers_file(folder, "cannot be opened");
  const int failed = ::fsync(fd) == 0 ? 0 : errno;
  ::close(fd);
  errno = failed;
  if (failed != 0) return bad_peers_file(folder, "cannot be synced");
  return {};
}

}  // namespace lockstep::host
