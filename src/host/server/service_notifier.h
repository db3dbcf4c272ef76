// ServiceNotifier reports the node's state to systemd, for units of Type=notify and notify-reload.
//
// | When                               | Message                              |
// |------------------------------------|--------------------------------------|
// | from construction until started()  | EXTEND_TIMEOUT_USEC, each `interval` |
// | started()                          | READY=1                              |
// | reloading()                        | RELOADING=1 and MONOTONIC_USEC       |
// | the reload has finished            | READY=1                              |
// | the status text has changed        | STATUS                               |
// | stopping()                         | STOPPING=1                           |
//
// Opening the data directory blocks the event loop, so a separate thread extends the timeout.
// Nothing else blocks: a message that cannot be sent is tried again each `interval`, unless a newer
// state has replaced it. Event-loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "base/log.h"
#include "base/time.h"
#include "host/os/notify_socket.h"
#include "node/common/lifeline.h"

namespace lockstep::host {

class Loop;

class ServiceNotifier {
 public:
  struct Options {
    std::string address;                  // $NOTIFY_SOCKET; if it is empty, nothing is sent
    std::function<std::string()> status;  // polled from started() until stopping()
    std::function<bool()> is_reloading;   // polled after reloading()
    Duration interval = seconds(1);
  };

  // `loop` and `log` outlive this object. An unusable address is logged once as a warning.
  ServiceNotifier(Loop& loop, LogSink& log, Options options);

  // The node listens and has opened its data directory. It may still lack a leader or its peers.
  void started();
  // Ignored before started() and after stopping().
  void reloading();
  void stopping();

 private:
  enum class Phase { starting, running, reloading, stopping };

  void enter(Phase phase, std::string message);
  void poll();
  void finish_reload();
  void flush();
  void warn_once(const Error& error);

  Loop& loop_;
  LogSink& log_;
  const Options options_;
  std::unique_ptr<NotifySocket> socket_;  // null: there is no service manager
  Phase phase_ = Phase::starting;
  std::string unsent_;  // the message of the last change of phase
  std::string sent_status_;
  bool has_warned_ = false;
  node::Lifeline alive_;
  std::jthread extender_;  // last, because it uses socket_
};

}  // namespace lockstep::host
