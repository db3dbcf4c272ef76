// ExtensionCheck: learns which SQLite extensions the other members have, and says which member
// lacks one. It compares file names, not contents. A cluster without extensions sends nothing.
//
// It needs no new message, and so no new cluster version. A request is a ProbeAsk whose id has
// its upper 32 bits set, which no other probe has:
//
// | bits of the id | meaning                                                  |
// |----------------|----------------------------------------------------------|
// | 31             | the sender has extensions                                |
// | 0 to 30        | the position, in the sorted list, of the first name wanted |
//
// The ProbeReply has, in place of the release, "/" and the name for as many names as fit, and a
// final "/" if more follow. A binary that does not know this protocol answers with its release,
// which reads as an empty list. That is right, because such a binary cannot load extensions.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace lockstep::node {

class ExtensionCheck {
 public:
  // Sends a ProbeAsk with this id.
  using Ask = std::function<void(const NodeId& to, std::uint64_t id)>;
  // A member's list counts for this long after its reply.
  static constexpr Duration kValidFor = seconds(10);

  // `own` is sorted.
  ExtensionCheck(NodeId self, std::vector<std::string> own, Ask ask);

  static bool is_own_probe(std::uint64_t id) { return id >> 32U == 0xffff'ffffU; }
  // Call it about once a second for each other member.
  void poll(const NodeId& member);
  // Returns the text of the reply.
  std::string on_ask(const NodeId& from, std::uint64_t id);
  void on_reply(const NodeId& from, std::uint64_t id, const std::string& text, TimePoint now);
  // Drops the lists that are out of date, and those of nodes that are not members any more.
  void forget(TimePoint now, const std::function<bool(const NodeId&)>& is_member);
  // One line that names each node that lacks an extension, and those extensions; or "".
  [[nodiscard]] std::string differences() const;

 private:
  struct Peer {
    std::vector<std::string> names;
    std::vector<std::string> partial;  // Of a list that needs several replies.
    bool is_known = false;
    TimePoint heard{};
  };

  void ask_from(const NodeId& member, std::uint64_t position);

  const NodeId self_;
  const std::vector<std::string> own_;
  const Ask ask_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace lockstep::node
