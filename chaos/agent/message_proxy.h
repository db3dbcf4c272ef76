// MessageProxy: faults of single messages. TCP makes up for a lost packet, nobody for a lost
// message: so all that a node says to others leads through here, where its frames can be told
// apart. The kernel turns the node's connections aside; neither it nor the others know.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/result.h"
#include "base/rng.h"
#include "chaos/agent/proxy_link.h"
#include "sim/plan/message_pick.h"

namespace lockstep::chaos {

enum class MessageFault {
  none,
  lost,
  late,     // by up to 60 ms each: messages overtake one another
  doubled,  // and the second one comes later
  flipped,  // one bit, which TCP's checksum does not see
  slow,     // 100 KB a second for all together
  held,     // until release(), and those behind it pass
};

// nothing: no fault has that name.
Result<MessageFault> message_fault_of(const std::string& name);

class MessageProxy {
 public:
  // `raft_port`: of all nodes. Precondition: the network namespace is ours.
  explicit MessageProxy(std::uint16_t raft_port) : raft_port_(raft_port) {}
  ~MessageProxy();
  MessageProxy(const MessageProxy&) = delete;
  MessageProxy& operator=(const MessageProxy&) = delete;

  // For connections that the node opens from here on. Errc::io: this machine cannot.
  Status start();
  // One message in `one_in` meets this fault from now on, unless it meets another. `none` ends all.
  void set(MessageFault fault, std::uint64_t one_in);
  // How many did since set().
  [[nodiscard]] std::uint64_t hits(MessageFault fault);
  // That one message meets this fault. Errc::invalid: sim::MessagePick::check().
  Status pick(sim::MessagePick pick, MessageFault fault);
  // Which one it was. Errc::not_found: it has not come.
  Result<std::string> picked();
  // What is held is sent, and none is looked for any more. False: none waited, or its connection
  // has ended.
  bool release();

 private:
  void run();
  void accept();
  MessageFault fault_of(std::string_view frame);
  void treat(std::string_view frame, ProxyLink::Queue& queue);

  const std::uint16_t raft_port_;
  int listener_ = -1;
  std::thread thread_;
  std::atomic<bool> ends_ = false;
  std::mutex mutex_;  // guards all that follows
  std::map<MessageFault, std::uint64_t> one_in_;
  std::map<MessageFault, std::uint64_t> hits_;
  MessageFault picked_for_ = MessageFault::none;
  std::optional<sim::MessagePick> pick_;
  std::optional<std::string> picked_;
  std::vector<std::unique_ptr<ProxyLink>> links_;
  Rng rng_{0};
  Deadline free_at_{};  // of the slow way
};

}  // namespace lockstep::chaos
