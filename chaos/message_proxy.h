// MessageProxy: faults of single messages. TCP makes up for a lost packet, nobody for a lost
// message: so all that a node says to others leads through here, where its frames can be told
// apart. The kernel turns the node's connections aside; neither it nor the others know.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/result.h"
#include "base/rng.h"
#include "chaos/message_pick.h"
#include "chaos/proxy_link.h"

namespace lockstep::chaos {

enum class MessageFault {
  none,
  lost,
  late,     // by up to 60 ms each: messages overtake one another
  doubled,  // and the second one comes later
  flipped,  // one bit, which TCP's checksum does not see
  slow,     // 100 KB a second for all together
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
  // One message in `one_in` meets this fault from now on, the others none.
  void set(MessageFault fault, std::uint64_t one_in);
  // How many did since set().
  [[nodiscard]] std::uint64_t hits() const { return hits_; }
  // That one message waits, and those behind it pass. Errc::invalid: MessagePick::check().
  Status hold(MessagePick pick);
  // Which one waits. Errc::not_found: it has not come.
  Result<std::string> held();
  // It is sent, and none is looked for any more. False: none waited, or its connection has ended.
  bool release();

 private:
  void run();
  void accept();
  void treat(std::string_view frame, ProxyLink::Queue& queue);

  const std::uint16_t raft_port_;
  int listener_ = -1;
  std::thread thread_;
  std::atomic<bool> ends_ = false;
  std::atomic<std::uint64_t> hits_ = 0;
  std::mutex mutex_;  // guards all that follows
  MessageFault fault_ = MessageFault::none;
  std::uint64_t one_in_ = 1;
  std::optional<MessagePick> pick_;
  std::optional<std::string> held_;
  std::vector<std::unique_ptr<ProxyLink>> links_;
  Rng rng_{0};
  Deadline free_at_{};  // of the slow way
};

}  // namespace lockstep::chaos
