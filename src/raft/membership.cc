#include "raft/membership.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"

namespace lockstep::raft {
namespace {

constexpr std::uint8_t kUnnamedVersion = 1;
constexpr std::uint8_t kNamedVersion = 2;
constexpr std::uint8_t kSettledVersion = 3;
constexpr std::uint8_t kDatedVersion = 4;
constexpr std::uint8_t kAsideVersion = 5;

// The earliest that can say it all.
std::uint8_t version_of(const Membership& membership) {
  if (std::ranges::any_of(membership.members, &Member::set_aside)) return kAsideVersion;
  const bool dated = std::ranges::any_of(
      membership.members, [](const Member& each) { return each.since != Position{}; });
  if (dated) return kDatedVersion;
  if (!membership.settings.empty()) return kSettledVersion;
  const bool unnamed =
      membership.cluster.is_nil() &&
      std::ranges::all_of(membership.members, &std::string::empty, &Member::api_addr);
  return unnamed ? kUnnamedVersion : kNamedVersion;
}

auto lower_bound_of(auto& members, const NodeId& id) {
  return std::ranges::lower_bound(members, id, {}, &Member::id);
}

}  // namespace

bool same_but_since(const Member& a, Member b) {
  b.since = a.since;
  return a == b;
}

const Member* Membership::find(const NodeId& id) const {
  for (const Member& member : members)
    if (member.id == id) return &member;
  return nullptr;
}

bool Membership::is_voter(const NodeId& id) const {
  const Member* member = find(id);
  return member != nullptr && member->voter;
}

std::size_t Membership::voter_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(members, &Member::voter));
}

void Membership::put(Member member) {
  const auto it = lower_bound_of(members, member.id);
  if (it != members.end() && it->id == member.id) {
    *it = std::move(member);
  } else {
    members.insert(it, std::move(member));
  }
}

void Membership::remove(const NodeId& id) {
  const auto it = lower_bound_of(members, id);
  if (it != members.end() && it->id == id) members.erase(it);
}

bool Membership::has_replaced(const NodeId& id, Position since) const {
  const Member* member = find(id);
  return member != nullptr && !at_least_as_up_to_date(since, member->since);
}

std::string encode(const Membership& membership) {
  const std::uint8_t version = version_of(membership);
  Encoder out;
  out.u8(version);
  if (version >= kNamedVersion) {
    out.u64(membership.cluster.high);
    out.u64(membership.cluster.low);
  }
  if (version >= kSettledVersion) out.string(membership.settings);
  out.u32(static_cast<std::uint32_t>(membership.members.size()));
  for (const Member& member : membership.members) {
    out.string(member.id.value);
    out.string(member.address);
    out.boolean(member.voter);
    if (version >= kNamedVersion) out.string(member.api_addr);
    if (version >= kDatedVersion) encode(out, member.since);
    if (version >= kAsideVersion) out.boolean(member.set_aside);
  }
  return out.take();
}

Result<Membership> decode_membership(std::string_view bytes) {
  Decoder in(bytes);
  const std::uint8_t version = in.u8();
  if (version < kUnnamedVersion || version > kAsideVersion)
    return fail(Errc::corrupt, "membership: unknown version");
  Membership membership;
  if (version >= kNamedVersion) {
    membership.cluster.high = in.u64();
    membership.cluster.low = in.u64();
  }
  if (version >= kSettledVersion) membership.settings = in.string();
  const std::uint32_t count = in.u32();
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    Member member;
    member.id.value = in.string();
    member.address = in.string();
    member.voter = in.boolean();
    if (version >= kNamedVersion) member.api_addr = in.string();
    if (version >= kDatedVersion) member.since = decode_position(in);
    if (version >= kAsideVersion) member.set_aside = in.boolean();
    // Ascending ids: one value has one encoding, and find() may search by halves.
    const bool ascending = membership.members.empty() || membership.members.back().id < member.id;
    if (!in.ok() || member.id.value.empty() || !ascending)
      return fail(Errc::corrupt, "membership: malformed member");
    membership.members.push_back(std::move(member));
  }
  if (!in.complete()) return fail(Errc::corrupt, "membership: wrong length");
  if (version != version_of(membership))
    return fail(Errc::corrupt, "membership: non-canonical encoding");
  return membership;
}

}  // namespace lockstep::raft
