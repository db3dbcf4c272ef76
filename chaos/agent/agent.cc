#include "chaos/agent/agent.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <functional>
#include <map>
#include <thread>
#include <utility>

#include "chaos/agent/bender.h"
#include "chaos/agent/data_disk.h"
#include "chaos/agent/file_damage.h"
#include "chaos/agent/firewall.h"
#include "chaos/agent/message_proxy.h"
#include "chaos/agent/server_process.h"
#include "chaos/util/text.h"
#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

using Clock = std::chrono::steady_clock;
constexpr Duration kLease = seconds(5);
constexpr Duration kKillPatience = seconds(15);
constexpr Duration kTermPatience = seconds(15);
constexpr Duration kFailPatience = seconds(20);
constexpr int kLookMs = 50;
constexpr Duration kRation = milliseconds(2);  // for so long a starved node runs at each look

volatile std::sig_atomic_t told_to_end = 0;

class Agent {
 public:
  using Words = std::vector<std::string>;

  explicit Agent(const AgentOptions& options)
      : options_(options),
        server_({.arguments = options.command,
                 .uid = options.uid,
                 .log = options.log,
                 .keeps = bender_.descriptor(),
                 .other_program = options.other_program}),
        disk_(options.folder, options.uid),
        firewall_(options.raft_port),
        proxy_(options.raft_port) {
    const auto plain = [this](const char* name, Result<std::string> (Agent::*method)()) {
      verbs_[name] = [this, method](const Words&) { return (this->*method)(); };
    };
    plain("can", &Agent::can);
    plain("power", &Agent::power);
    plain("trapped", &Agent::trapped);
    plain("untrap", &Agent::untrap);
    verbs_["trap"] = [this](const Words& words) { return bender_.set_trap(words.at(1)); };
    verbs_["fail"] = [this](const Words&) { return fail_disk(&DataDisk::cut_power); };
    verbs_["read-only"] = [this](const Words&) { return fail_disk(&DataDisk::refuse_writes); };
    verbs_["copy"] = [this](const Words&) { return disk_.copy(); };
    verbs_["roll-back"] = [this](const Words&) { return disk_.roll_back(); };
    plain("heal", &Agent::heal);
    plain("fell", &Agent::fell);
    verbs_["watch"] = [this](const Words&) -> Result<std::string> {
      return server_.running() ? "running" : "down";
    };
    plain("start", &Agent::start);
    verbs_["kill"] = [this](const Words&) { return server_.end(SIGKILL, kKillPatience); };
    verbs_["term"] = [this](const Words&) { return server_.end(SIGTERM, kTermPatience); };
    verbs_["stop"] = [this](const Words&) { return server_.stop(); };
    verbs_["cont"] = [this](const Words&) { return starved_ = false, server_.go_on(); };
    verbs_["starve"] = [this](const Words&) { return starved_ = true, server_.stop(); };
    verbs_["cut"] = [this](const Words& words) { return cut(words); };
    verbs_["hits"] = [this](const Words&) -> Result<std::string> {
      TRY_ASSIGN(const std::uint64_t hits, firewall_.hits());
      return std::to_string(hits);
    };
    verbs_["mend"] = [this](const Words&) -> Result<std::string> {
      TRY(mend());
      return "firewall rules removed";
    };
    verbs_["message"] = [this](const Words& words) -> Result<std::string> {
      TRY_ASSIGN(const MessageFault fault, message_fault_of(words.at(1)));
      proxy_.set(fault, std::stoull(words.at(2)));
      return (words[2] == "1" ? "every message" : "1 in " + words[2] + " messages") + ": " +
             words[1];
    };
    verbs_["messages"] = [this](const Words& words) -> Result<std::string> {
      TRY_ASSIGN(const MessageFault fault, message_fault_of(words.at(1)));
      return std::to_string(proxy_.hits(fault));
    };
    verbs_["pick"] = [this](const Words& words) -> Result<std::string> {
      TRY_ASSIGN(const MessageFault fault, message_fault_of(words.at(1)));
      TRY(proxy_.pick({words.at(2), std::stoull(words.at(3)), std::stoull(words.at(4)),
                       std::stoull(words.at(5))},
                      fault));
      return "waiting for " + words[2] + " message " + words[5] +
             (words[3] == "0" ? "" : " in term " + words[3] + " from index " + words[4]);
    };
    verbs_["picked"] = [this](const Words&) { return proxy_.picked(); };
    verbs_["release"] = [this](const Words&) -> Result<std::string> {
      return release() ? "the held message was released" : "message faults are off";
    };
    verbs_["fill"] = [this](const Words&) { return filled_ = true, disk_.fill(); };
    verbs_["room"] = [this](const Words&) { return filled_ = false, disk_.make_room(); };
    verbs_["wipe"] = [this](const Words&) { return disk_.wipe(); };
    verbs_["rot"] = [this](const Words& words) { return disk_.rot(std::stoull(words.at(1))); };
    verbs_["damage"] = [this](const Words& words) {
      return damage_a_file(options_.folder + "/data", std::stoull(words.at(1)));
    };
    verbs_["clock"] = [this](const Words& words) { return bend_clock(words); };
    verbs_["sync"] = [this](const Words& words) -> Result<std::string> {
      return bender_.slow_syncs(milliseconds(std::stoul(words.at(1))));
    };
    verbs_["syncs"] = [this](const Words&) -> Result<std::string> {
      return std::to_string(bender_.slowed());
    };
    verbs_["move"] = [this](const Words& words) -> Result<std::string> {
      moved_ = words.at(1) != "0";
      server_.set_arguments(
          moved(options_.command, moved_ ? options_.address + ":" + words[1] : ""));
      return moved_ ? "port " + words[1] : "the original port";
    };
    verbs_["swap"] = [this](const Words&) { return server_.swap_program(); };
    verbs_["said"] = [this](const Words& words) { return said(words); };
    verbs_["keep"] = [this](const Words& words) -> Result<std::string> {
      TRY(run_tool({"cp", "-r", options_.folder + "/data", words.at(1)}));
      return words.at(1);
    };
  }

  Status prepare() {
    TRY(disk_.prepare());
    if (options_.disk_bytes > 0) {
      const Status mounted = disk_.mount_own(options_.disk_bytes);
      if (!options_.does_without_disk) TRY(mounted);
    }
    if (options_.touches_network) net_ = firewall_.try_out().has_value();
    // Before the node has any connection.
    if (net_ && options_.touches_messages) messages_ = proxy_.start().has_value();
    bends_ = Bender::can_bend(options_.command.front()) &&
             (options_.other_program.empty() || Bender::can_bend(options_.other_program));
    if (!options_.spare) TRY(server_.start());
    return {};
  }

  std::string obey(const std::string& line) {
    server_.reap();
    const Words words = words_of(line);
    const auto verb = words.empty() ? verbs_.end() : verbs_.find(words.front());
    if (verb == verbs_.end()) return "no unknown command: " + line + "\n";
    // To look harms nothing, and to heal takes a while where processors are short.
    constexpr std::string_view kLooks =
        " can watch fell heal hits picked messages syncs said keep ";
    if (!kLooks.contains(" " + words.front() + " ")) broken_ = true;
    Result<std::string> done = fail(Errc::invalid, "an argument is missing or is not a number");
    try {
      done = verb->second(words);
    } catch (const std::exception&) {  // An argument is missing, or no number.
    }
    heard_ = Clock::now();  // Who waits for our answer is not silent.
    std::string answer = done ? "ok " + *done : "no " + done.error().text;
    for (char& c : answer)
      if (c == '\n') c = ' ';
    return answer + "\n";
  }

  void look_after() {
    server_.reap();
    // Children of the node that outlived it are ours in a container.
    while (!server_.running() && ::waitpid(-1, nullptr, WNOHANG) > 0) {
    }
    // What a quota of a control group does, which would need root and outlive a killed agent.
    if (starved_ && server_.go_on()) {
      std::this_thread::sleep_for(kRation);
      (void)server_.stop();
    }
    if (options_.heals_alone && broken_ && Clock::now() - heard_ > kLease) (void)heal();
  }

  int end() {
    (void)heal();
    const auto ended = server_.end(SIGTERM, kTermPatience);
    return ended && *ended == "exit code 0" ? 0 : 1;
  }

 private:
  Result<std::string> can() {
    return std::string("process processor files") + (net_ ? " net" : "") +
           (messages_ ? " messages" : "") + (disk_.own() ? " disk" : "") +
           (options_.log.empty() ? "" : " log") + (bends_ ? " clock" : "") +
           (options_.other_program.empty() ? "" : " binaries");
  }

  // Never on a disk that we failed to bring back: the node would be blamed for what it finds.
  Result<std::string> start() {
    if (!server_.running() && disk_.out_of_order()) TRY(disk_.mount_again());
    // A trap that has sprung was the last process's: healing must not end this one for it.
    if (!server_.running() && bender_.trapped()) bender_.clear_trap();
    return server_.start();
  }

  Result<std::string> fell() {
    const std::string how = server_.take_fall();
    return how.empty() ? "no" : how;
  }

  Result<std::string> bend_clock(const Words& words) {
    const std::string& how = words.at(1);
    if (how == "right") return bender_.heal();
    const std::int64_t ms = std::stoll(words.at(2));
    if (how == "wall") return bender_.set_wall(milliseconds(ms));
    if (how == "rate") return bender_.set_drift(ms);
    if (how == "leap") return bender_.leap(milliseconds(ms));
    if (how == "strobe")
      return bender_.strobe(milliseconds(ms), milliseconds(std::stoll(words.at(3))));
    return fail(Errc::invalid, "unknown clock fault: " + how);
  }

  Result<std::string> cut(const Words& words) {
    TRY_ASSIGN(const Cut how, cut_of(words.at(1)));
    if (!net_) return fail(Errc::refused, "network faults need nft and the NET_ADMIN capability");
    cut_ = true;
    TRY(firewall_.cut(how, {words.begin() + 2, words.end()}));
    std::string peers;
    for (std::size_t i = 2; i < words.size(); ++i) peers += (i == 2 ? "" : ", ") + words[i];
    return "firewall rules installed for " + peers;
  }

  Status mend() {
    if (cut_) TRY(firewall_.heal());
    cut_ = false;
    return {};
  }

  bool release() {
    proxy_.set(MessageFault::none, 1);
    return proxy_.release();
  }

  // Stopped first: the node must not see how its disk goes.
  Result<std::string> power() {
    TRY(server_.stop());
    TRY(disk_.cut_power());
    TRY(server_.end(SIGKILL, kKillPatience));
    return disk_.restore_power();
  }

  Result<std::string> trapped() {
    if (!bender_.trapped() || !server_.stopped())
      return fail(Errc::not_found, "the node has not reached the crash point");
    return "the node stopped at the crash point";
  }

  // SIGCONT could come before the node has stopped itself.
  Result<std::string> untrap() {
    if (bender_.clear_trap() && server_.running()) TRY(server_.end(SIGKILL, kKillPatience));
    return server_.running() ? "the node is still running" : start();
  }

  Result<std::string> fail_disk(Status (DataDisk::*how)()) {
    TRY((disk_.*how)());
    const auto ended = server_.expect_end(kFailPatience);
    if (!ended) (void)server_.end(SIGKILL, kKillPatience);
    const Status mounted = disk_.mount_again();
    if (!ended) return fail(Errc::timeout, "the node kept running on a failed disk");
    TRY(mounted);
    return *ended;
  }

  Result<std::string> heal() {
    if (!broken_ && server_.running() != options_.spare) return "healed";
    TRY(mend());
    release();
    if (filled_) TRY(disk_.make_room());
    filled_ = false;
    starved_ = false;
    TRY(bender_.heal());
    disk_.drop_copy();
    if (bender_.clear_trap() && server_.running()) TRY(server_.end(SIGKILL, kKillPatience));
    if (server_.running()) TRY(server_.go_on());
    if (std::exchange(moved_, false)) {
      server_.set_arguments(options_.command);
      if (server_.running()) TRY(server_.end(SIGTERM, kTermPatience));
    }
    if (options_.spare) TRY(empty());
    if (!options_.spare && !server_.running()) TRY(start());
    broken_ = false;
    return "healed";
  }

  Status empty() {
    if (server_.running()) TRY(server_.end(SIGTERM, kTermPatience));
    const auto wiped = disk_.wipe();
    if (!wiped && wiped.error().code != Errc::not_found) return std::unexpected(wiped.error());
    return {};
  }

  Result<std::string> said(const Words& words) {
    if (options_.log.empty()) return fail(Errc::not_found, "the agent was started without --log");
    std::string text = words.at(1);
    for (std::size_t i = 2; i < words.size(); ++i) text += " " + words[i];
    std::ifstream log(options_.log);
    return std::to_string(count_lines_with(log, text));
  }

  const AgentOptions& options_;
  Bender bender_;
  ServerProcess server_;
  DataDisk disk_;
  Firewall firewall_;
  MessageProxy proxy_;
  std::map<std::string, std::function<Result<std::string>(const Words&)>> verbs_;
  Clock::time_point heard_ = Clock::now();
  bool net_ = false;
  bool messages_ = false;
  bool bends_ = false;
  bool cut_ = false;
  bool filled_ = false;
  bool starved_ = false;
  bool moved_ = false;
  bool broken_ = false;  // something may be, since it last healed
};

Result<int> listen_at(const AgentOptions& options) {
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(options.port);
  if (::inet_pton(AF_INET, options.address.c_str(), &address.sin_addr) != 1)
    return fail(Errc::invalid, options.address + " is not an IPv4 address");
  if (::bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(listener, 8) != 0)
    return fail(Errc::io, "cannot listen on " + options.address + ":" +
                              std::to_string(options.port) + ": " + std::strerror(errno) +
                              "; choose another port with --port");
  return listener;
}

// One line, one answer. Who is silent for four seconds is not waited for.
void serve(Agent& agent, int connection) {
  const timeval patience{.tv_sec = 4, .tv_usec = 0};
  ::setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  std::string line;
  std::array<char, 1024> piece{};
  while (!line.contains('\n') && line.size() < piece.size()) {
    const ssize_t got = ::recv(connection, piece.data(), piece.size(), 0);
    if (got <= 0) break;
    line.append(piece.data(), static_cast<std::size_t>(got));
  }
  if (line.ends_with('\n')) {
    line.pop_back();
    const std::string answer = agent.obey(line);
    (void)::send(connection, answer.data(), answer.size(), MSG_NOSIGNAL);
  }
  ::close(connection);
}

}  // namespace

std::vector<std::string> moved(std::vector<std::string> command, const std::string& raft_addr) {
  if (raft_addr.empty()) return command;
  // The last flag of a name wins, and the data folder comes behind all flags.
  const bool has_folder =
      command.size() > 1 && !command.back().starts_with('-') && command.back() != "run";
  command.insert(command.end() - (has_folder ? 1 : 0), "-raft-addr=" + raft_addr);
  return command;
}

int run_agent(const AgentOptions& options) {
  const auto give_up = [](const Error& error) {
    std::fprintf(stderr, "agent: %s\n", error.text.c_str());
    return 1;
  };
  struct sigaction action{};
  action.sa_handler = [](int) { told_to_end = 1; };
  ::sigaction(SIGTERM, &action, nullptr);
  ::sigaction(SIGINT, &action, nullptr);
  Agent agent(options);
  const auto listener = listen_at(options);
  if (!listener) return give_up(listener.error());
  if (const Status ready = agent.prepare(); !ready) return give_up(ready.error());
  while (told_to_end == 0) {
    pollfd entry{*listener, POLLIN, 0};
    if (::poll(&entry, 1, kLookMs) == 1) {
      const int connection = ::accept4(*listener, nullptr, nullptr, SOCK_CLOEXEC);
      if (connection >= 0) serve(agent, connection);
    }
    agent.look_after();
  }
  return agent.end();
}

}  // namespace lockstep::chaos
