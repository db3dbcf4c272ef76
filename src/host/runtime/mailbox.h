// A Mailbox carries tasks from the thread of one loop to the thread of another, in order. The tasks
// that one round of the sender's handlers produces travel together, so they share one wake-up. None
// of them runs before the handler that sent it has returned. The senders bound what they queue.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "env/turns.h"

namespace lockstep::host {

class Loop;

class Mailbox : public std::enable_shared_from_this<Mailbox> {
 public:
  // Both loops must exist until stop().
  Mailbox(Loop& sender, Loop& receiver) : sender_(sender), receiver_(receiver) {}

  // The sender's thread only. The task runs as a turn of the receiver.
  void send(env::Task task);
  // Destroys the tasks that have not run, and all later ones. From this call on, only the calling
  // thread may run either loop.
  void stop();

 private:
  void flush();
  void deliver();

  Loop& sender_;
  Loop& receiver_;
  std::vector<env::Task> outbox_;  // Belongs to the sender's thread.
  std::deque<env::Task> inbox_;    // Belongs to the receiver's thread.
  bool is_stopped_ = false;
};

}  // namespace lockstep::host
