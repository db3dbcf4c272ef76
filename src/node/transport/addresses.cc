#include "node/transport/addresses.h"

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

// Of those that are no members. Whoever was not heard for longest makes room.
constexpr Tunable<std::size_t> kStrangersMax{"address_book_strangers", 64};
// Members speak to each other every second: who has not for so long has moved, or is down.
constexpr Tunable<Duration> kSilentFor{"address_silence_timeout", seconds(3)};

std::string in_log(const NodeId& id, const raft::Membership& members) {
  const auto* member = members.find(id);
  return member == nullptr ? std::string() : member->address;
}

}  // namespace

bool AddressBook::note(TimePoint now, const NodeId& id, const std::string& address,
                       const raft::Membership& members, const std::optional<NodeId>& leader) {
  if (address.empty()) return true;
  const std::string logged = in_log(id, members);
  const auto known = heard_.find(id);
  if (known == heard_.end()) {
    if (members.find(id) == nullptr) make_room(members, leader);
    auto& heard = heard_[id];
    heard = {address, logged, now, {}};
    if (address == logged) heard.in_log_at = now;
    return true;
  }
  Heard& heard = known->second;
  if (heard.in_log != logged) heard.in_log_at.reset();
  const bool elsewhere = !logged.empty() && address != logged;
  const bool log_is_right = heard.in_log_at && now - *heard.in_log_at < kSilentFor();
  const bool is_at_another = address != heard.address && now - heard.at < kSilentFor();
  if (elsewhere && (log_is_right || is_at_another) && !LOCKSTEP_BUG(copies_believed)) return false;
  heard.address = address;
  heard.in_log = logged;
  heard.at = now;
  if (address == logged) heard.in_log_at = now;
  return true;
}

void AddressBook::make_room(const raft::Membership& members, const std::optional<NodeId>& leader) {
  std::size_t strangers = 0;
  auto oldest = heard_.end();
  for (auto each = heard_.begin(); each != heard_.end(); ++each) {
    if (members.find(each->first) != nullptr || each->first == leader) continue;
    ++strangers;
    if (oldest == heard_.end() || each->second.at < oldest->second.at) oldest = each;
  }
  if (strangers >= kStrangersMax()) heard_.erase(oldest);
}

std::string AddressBook::find(const NodeId& id, const raft::Membership& members) const {
  std::string logged = in_log(id, members);
  const auto heard = heard_.find(id);
  if (heard == heard_.end()) return logged;
  if (LOCKSTEP_BUG(answers_by_membership) && !logged.empty()) return logged;
  // The log has moved on since: it knows better.
  if (!logged.empty() && logged != heard->second.in_log) return logged;
  return heard->second.address;
}

}  // namespace lockstep::node
