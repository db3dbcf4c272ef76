#include "node/membership/extension_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "raft/membership.h"

namespace lockstep::node {
namespace {

constexpr std::uint64_t kExtensionProbe = 0xffff'ffff'0000'0000U;
constexpr std::uint64_t kSenderHasExtensions = 1U << 31U;
constexpr std::uint64_t kPositionMask = kSenderHasExtensions - 1;
// Of a longer list only the beginning is compared.
constexpr std::size_t kComparedNamesMax = 1000;

}  // namespace

ExtensionCheck::ExtensionCheck(NodeId self, std::vector<std::string> own, Ask ask)
    : self_(std::move(self)),
      own_(own.begin(), own.begin() + std::min<std::ptrdiff_t>(std::ssize(own), kComparedNamesMax)),
      ask_(std::move(ask)) {}

void ExtensionCheck::ask_from(const NodeId& member, std::uint64_t position) {
  ask_(member, kExtensionProbe | (own_.empty() ? 0 : kSenderHasExtensions) | position);
}

void ExtensionCheck::poll(const NodeId& member) {
  if (!own_.empty()) ask_from(member, 0);
}

std::string ExtensionCheck::on_ask(const NodeId& from, std::uint64_t id) {
  // A node without extensions does not poll, so this is how it learns what it lacks.
  if (own_.empty() && (id & kSenderHasExtensions) != 0) ask_from(from, 0);
  std::string text;
  for (std::size_t i = id & kPositionMask; i < own_.size(); ++i) {
    if (text.size() + own_[i].size() + 2 > raft::kNameBytesMax)
      return text.empty() ? "" : text + "/";
    text += "/" + own_[i];
  }
  return text;
}

void ExtensionCheck::on_reply(const NodeId& from, std::uint64_t id, const std::string& text,
                              TimePoint now) {
  Peer& peer = peers_[from];
  const std::uint64_t position = id & kPositionMask;
  if (position == 0) peer.partial.clear();
  if (position != peer.partial.size()) return;  // A duplicate, or of an earlier round.
  peer.heard = now;
  for (std::string_view rest = text; rest.size() > 1 && rest.starts_with('/');) {
    const std::string_view name = rest.substr(1, rest.find('/', 1) - 1);
    peer.partial.emplace_back(name);
    rest.remove_prefix(name.size() + 1);
  }
  const std::size_t count = peer.partial.size();
  if (text.ends_with('/') && count > position && count < kComparedNamesMax)
    return ask_from(from, count);
  peer.names = std::exchange(peer.partial, {});
  peer.is_known = true;
}

void ExtensionCheck::forget(TimePoint now, const std::function<bool(const NodeId&)>& is_member) {
  std::erase_if(peers_, [&](const auto& peer) {
    return now - peer.second.heard > kValidFor || !is_member(peer.first);
  });
}

std::string ExtensionCheck::differences() const {
  if (peers_.empty()) return "";
  std::map<NodeId, const std::vector<std::string>*> lists{{self_, &own_}};
  for (const auto& [id, peer] : peers_)
    if (peer.is_known) lists.emplace(id, &peer.names);
  std::set<std::string_view> all;
  for (const auto& [id, names] : lists) all.insert(names->begin(), names->end());
  std::vector<std::string> lacking;
  for (const auto& [id, names] : lists) {
    std::set<std::string_view> missing = all;
    for (const std::string& name : *names) missing.erase(name);
    if (!missing.empty())
      lacking.push_back(fmt::format("node {} lacks {}", id.value, fmt::join(missing, ", ")));
  }
  if (lacking.empty()) return "";
  return fmt::format(
      "the members have different SQLite extensions: {}. Statements that need an extension fail on "
      "a node without it; give every node the same -extensions-path",
      fmt::join(lacking, "; "));
}

}  // namespace lockstep::node
