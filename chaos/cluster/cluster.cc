#include "chaos/cluster/cluster.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <functional>
#include <optional>
#include <thread>

#include "chaos/agent/agent.h"
#include "chaos/cluster/isolate.h"
#include "chaos/util/deadline.h"
#include "chaos/util/tool.h"
#include "client/link.h"

namespace lockstep::chaos {
namespace {

// An agent may wait 20 s for a node whose disk failed.
constexpr Duration kPatience = seconds(40);

class AgentCluster : public Cluster {
 public:
  AgentCluster(std::vector<Place> places, std::optional<Place> spare)
      : places_(std::move(places)), spare_(std::move(spare)) {}
  [[nodiscard]] const std::vector<Place>& places() const override { return places_; }
  [[nodiscard]] const Place* spare() const override { return spare_ ? &*spare_ : nullptr; }

  Result<std::string> ask(std::size_t node, const std::string& line) override {
    const Place& place = spare_ && node == places_.size() ? *spare_ : places_.at(node);
    const Deadline deadline = std::chrono::steady_clock::now() + kPatience;
    const auto silent = [&place](const Error& error) {
      return fail(Errc::io, fmt::format("cannot reach the agent of {} at {}:{}: {}", place.name,
                                        place.address, place.agent_port, error.text));
    };
    auto link = client::Link::open({place.address, place.agent_port}, timeout_at(deadline));
    if (!link) return silent(link.error());
    if (const Status s = link->send_all(line + "\n", timeout_at(deadline)); !s)
      return silent(s.error());
    std::string answer;
    while (!answer.ends_with('\n')) {
      const auto more = link->receive_some(timeout_at(deadline));
      if (!more) return silent(more.error());
      answer += *more;
    }
    answer.pop_back();
    if (!answer.starts_with("ok "))
      return fail(Errc::refused,
                  fmt::format("agent command \"{}\" failed on {}: {}", line, place.name,
                              answer.substr(answer.starts_with("no ") ? 3 : 0)));
    return answer.substr(3);
  }

 private:
  const std::vector<Place> places_;
  const std::optional<Place> spare_;
};

// Its agents heal when they hear nothing, which must not happen in the middle of a fault, whatever
// the nemesis waits for: a wiped node that is started too early is removed for good.
class DistantCluster final : public AgentCluster {
 public:
  explicit DistantCluster(std::vector<Place> all) : AgentCluster(std::move(all), std::nullopt) {
    for (std::size_t i = 0; i < places().size(); ++i)
      callers_.emplace_back([this, i](const std::stop_token& token) {
        while (!token.stop_requested()) {
          (void)AgentCluster::ask(i, "watch");
          std::this_thread::sleep_for(milliseconds(250));
        }
      });
  }

 private:
  std::vector<std::jthread> callers_;
};

std::string cable_of(const Place& place) {
  return "to-" + place.name;
}

// The other end of each node's cable is in the network namespace of this process.
class CabledCluster final : public AgentCluster {
 public:
  using AgentCluster::AgentCluster;

  Result<std::string> ask(std::size_t node, const std::string& line) override {
    if (line == "plug" || line == "unplug") return plug(node, line == "plug");
    TRY_ASSIGN(const std::string answer, AgentCluster::ask(node, line));
    return line == "can" ? answer + " cable" : answer;
  }

 private:
  Result<std::string> plug(std::size_t node, bool in) {
    const std::string cable = cable_of(places().at(node));
    TRY(run_tool({"ip", "link", "set", cable, in ? "up" : "down"}));
    TRY_ASSIGN(const std::string state, run_tool({"ip", "-brief", "link", "show", cable}));
    if (state.contains("LOWER_UP") != in)
      return fail(Errc::io, "the link state did not change: " + state);
    return cable + (in ? " is up" : " is down");
  }
};

// Each agent leads a process group with its node. A killed process keeps its ports until it has
// exited, which a slow sync can delay, so the next run could not bind them if this did not wait.
class ProcessCluster final : public AgentCluster {
 public:
  using AgentCluster::AgentCluster;
  ~ProcessCluster() override {
    for (const pid_t group : groups_) ::kill(-group, SIGKILL);
    for (const pid_t group : groups_) {
      while (::waitpid(-group, nullptr, 0) > 0 || errno == EINTR) {
      }
    }
  }

  // The agent does the same, so that the group exists whichever of the two runs first.
  void adopt(pid_t agent) {
    ::setpgid(agent, agent);
    groups_.push_back(agent);
  }

 private:
  std::vector<pid_t> groups_;
};

// An agent as a child of this process, which ends with it. `before` runs in the child.
Result<pid_t> fork_agent(const AgentOptions& options, const std::function<Status()>& before) {
  std::fflush(nullptr);
  const pid_t pid = ::fork();
  if (pid < 0) return fail(Errc::io, "fork failed");
  if (pid > 0) return pid;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  const Status ready = before();
  if (!ready) std::fprintf(stderr, "agent: %s\n", ready.error().text.c_str());
  const int code = ready ? run_agent(options) : 1;
  std::fflush(nullptr);
  ::_exit(code);
}

Status await_agents(Cluster& cluster) {
  const std::size_t all = cluster.places().size() + (cluster.spare() != nullptr ? 1 : 0);
  for (std::size_t i = 0; i < all; ++i) {
    const auto deadline = std::chrono::steady_clock::now() + seconds(10);
    while (true) {
      const auto answer = cluster.ask(i, "can");
      if (answer) break;
      if (std::chrono::steady_clock::now() > deadline) return std::unexpected(answer.error());
      ::usleep(5000);
    }
  }
  return {};
}

// How nodes find each other. The spare one, if there is any, is the last place.
std::vector<std::string> founding_flags(const ClusterOptions& options,
                                        const std::vector<Place>& places) {
  std::string list;
  for (std::size_t i = 0; i < options.nodes; ++i)
    list += (i == 0 ? "" : ",") + fmt::format("{}:{}", places[i].name, places[i].raft_port);
  return {fmt::format("-bootstrap-expect={}", options.nodes), "-join=" + list};
}

template <class Made>
std::unique_ptr<Made> cluster_of(const ClusterOptions& options, std::vector<Place> places) {
  std::optional<Place> spare;
  if (options.spare) {
    spare = std::move(places.back());
    places.pop_back();
  }
  return std::make_unique<Made>(std::move(places), std::move(spare));
}

AgentOptions agent_of(const ClusterOptions& options, std::size_t number, const Place& place) {
  AgentOptions agent;
  agent.port = place.agent_port;
  agent.raft_port = place.raft_port;
  agent.folder = options.folder + "/" + place.name;
  agent.touches_messages = options.proxied;
  agent.log = agent.folder + ".log";
  agent.heals_alone = false;
  agent.spare = number == options.nodes;
  agent.disk_bytes = agent.spare ? 0 : options.disk_bytes;  // No fault is meant for that one's.
  agent.does_without_disk = options.rootless;
  agent.command = {options.program};
  agent.other_program = options.other_program;
  return agent;
}

// A pipe over which one side tells the other that it may go on.
struct Baton {
  std::array<int, 2> ends{-1, -1};
  Baton() { (void)!::pipe(ends.data()); }
  void pass() const { (void)!::write(ends[1], "x", 1); }
  void take() const {
    char x = 0;
    (void)!::read(ends[0], &x, 1);
  }
  ~Baton() {
    ::close(ends[0]);
    ::close(ends[1]);
  }
};

}  // namespace

Result<std::unique_ptr<Cluster>> raise_in_namespaces(const ClusterOptions& options) {
  TRY(run_tool({"ip", "link", "add", "lk0", "type", "bridge"}));
  TRY(run_tool({"ip", "addr", "add", "10.77.0.1/24", "dev", "lk0"}));
  TRY(run_tool({"ip", "link", "set", "lk0", "up"}));
  std::vector<Place> places;
  const std::string hosts = options.folder + "/hosts";
  std::ofstream names(hosts);
  names << "127.0.0.1 localhost\n";
  const std::size_t all = options.nodes + (options.spare ? 1 : 0);
  for (std::size_t i = 1; i <= all; ++i) {
    places.push_back({.name = fmt::format("n{}", i), .address = fmt::format("10.77.0.{}", 10 + i)});
    names << places.back().address << " " << places.back().name << "\n";
  }
  names.close();
  if (::mount(hosts.c_str(), "/etc/hosts", nullptr, MS_BIND, nullptr) != 0)
    return fail(Errc::io, "cannot bind-mount a hosts file on /etc/hosts");

  const auto founding = founding_flags(options, places);
  for (std::size_t i = 0; i < all; ++i) {
    const Place& place = places[i];
    AgentOptions agent = agent_of(options, i, place);
    agent.command.emplace_back("run");
    agent.command.insert(agent.command.end(), founding.begin(), founding.end());
    agent.command.insert(agent.command.end(), options.flags.begin(), options.flags.end());
    agent.command.push_back(agent.folder + "/data");
    const Baton has_namespace;
    const Baton has_cable;
    TRY_ASSIGN(const pid_t pid, fork_agent(agent, [&]() -> Status {
                 const Status own = own_network(place.name);
                 has_namespace.pass();
                 TRY(own);
                 has_cable.take();
                 TRY(run_tool({"ip", "addr", "add", place.address + "/24", "dev", "eth0"}));
                 TRY(run_tool({"ip", "link", "set", "eth0", "up"}));
                 return {};
               }));
    has_namespace.take();
    const std::string cable = cable_of(place);
    TRY(run_tool({"ip", "link", "add", cable, "type", "veth", "peer", "name", "eth0", "netns",
                  std::to_string(pid)}));
    TRY(run_tool({"ip", "link", "set", cable, "master", "lk0", "up"}));
    has_cable.pass();
  }
  auto cluster = cluster_of<CabledCluster>(options, std::move(places));
  TRY(await_agents(*cluster));
  return cluster;
}

Result<std::unique_ptr<Cluster>> raise_processes(const ClusterOptions& options) {
  std::vector<Place> places;
  const std::size_t all = options.nodes + (options.spare ? 1 : 0);
  for (std::size_t i = 1; i <= all; ++i) {
    // All of 127.0.0.0/8 is this machine.
    const std::string address = fmt::format("127.77.0.{}", 10 + i);
    places.push_back({.name = address,
                      .address = address,
                      .http_port = options.first_port,
                      .raft_port = static_cast<std::uint16_t>(options.first_port + 1),
                      .agent_port = static_cast<std::uint16_t>(options.first_port + 2)});
  }
  const auto founding = founding_flags(options, places);
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // The nodes become children when their agents are killed.
  auto cluster = cluster_of<ProcessCluster>(options, places);
  for (std::size_t i = 0; i < all; ++i) {
    const Place& place = places[i];
    AgentOptions agent = agent_of(options, i, place);
    agent.address = place.address;
    agent.disk_bytes = 0;
    agent.touches_network = false;
    agent.command.insert(
        agent.command.end(),
        {"-node-id=" + place.name, fmt::format("-http-addr={}:{}", place.address, place.http_port),
         fmt::format("-raft-addr={}:{}", place.address, place.raft_port)});
    agent.command.insert(agent.command.end(), founding.begin(), founding.end());
    agent.command.insert(agent.command.end(), options.flags.begin(), options.flags.end());
    agent.command.push_back(agent.folder + "/data");
    TRY_ASSIGN(const pid_t pid, fork_agent(agent, [] {
                 ::setpgid(0, 0);
                 return Status();
               }));
    cluster->adopt(pid);
  }
  TRY(await_agents(*cluster));
  return cluster;
}

Result<std::unique_ptr<Cluster>> find_agents(const ClusterOptions& options) {
  std::vector<Place> places;
  for (const std::string& name : options.names) {
    addrinfo hints{};
    hints.ai_family = AF_INET;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (::getaddrinfo(name.c_str(), nullptr, &hints, &found) != 0)
      return fail(Errc::io, "cannot resolve the host name " + name +
                                "; list the agents with --nodes, and run this command inside their "
                                "network, for example with `docker compose run`");
    std::array<char, INET_ADDRSTRLEN> text{};
    ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(found->ai_addr)->sin_addr,
                text.data(), text.size());
    ::freeaddrinfo(found);
    places.push_back({.name = name, .address = text.data()});
  }
  auto cluster = std::make_unique<DistantCluster>(std::move(places));
  TRY(await_agents(*cluster));
  return cluster;
}

}  // namespace lockstep::chaos
