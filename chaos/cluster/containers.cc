// The `docker` backend: containers that somebody runs already, without agents in them. What the
// engine can do to them from outside is all that breaks: they are killed, stopped and paused.
#include <fmt/format.h>

#include <charconv>
#include <mutex>
#include <sstream>

#include "chaos/cluster/cluster.h"
#include "chaos/util/text.h"
#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

constexpr int kKilled = 137;  // how the engine says that a process ended by signal 9

struct State {
  std::string status;  // running, paused, exited ..
  int exit_code = 0;
  int restarts = 0;  // by the engine, since the node had ended by itself
};

class Container {
 public:
  explicit Container(std::string id) : id_(std::move(id)) {}

  Result<Place> find() {
    TRY_ASSIGN(const std::string name, inspect("{{.Config.Hostname}}"));
    TRY_ASSIGN(const std::string published, docker({"port", id_, "4001/tcp"}));
    const std::string first = published.substr(0, published.find('\n'));
    Place place{.name = name, .address = "127.0.0.1"};
    const std::string port = first.substr(first.rfind(':') + 1);
    if (std::from_chars(port.data(), port.data() + port.size(), place.http_port).ec != std::errc())
      return fail(Errc::invalid, "container " + id_ + " does not publish port 4001");
    TRY_ASSIGN(const State now, state());
    seen_restarts_ = now.restarts;
    return place;
  }

  Result<std::string> obey(const std::string& line) {
    const std::lock_guard guard(lock_);
    const std::vector<std::string> words = words_of(line);
    const std::string& verb = words.front();
    if (verb == "can") return std::string("process");
    if (verb == "watch") return watch();
    if (verb == "fell") return fell();
    if (verb == "start") return start();
    if (verb == "kill") return end({"kill", id_});
    if (verb == "term") return end({"stop", "--time", "15", id_});
    if (verb == "stop") return pause("pause", "paused");
    if (verb == "cont") return pause("unpause", "running");
    if (verb == "heal") return heal();
    if (verb == "said") return said(line.substr(verb.size() + 1));
    if (verb == "keep") return docker({"cp", id_ + ":/lockstep/file", words.at(1)});
    return fail(Errc::refused, line + ": not available with --backend=docker");
  }

 private:
  // An engine that hangs is this machine's failure, and found out.
  static Result<std::string> docker(std::vector<std::string> words) {
    words.insert(words.begin(), {"timeout", "40", "docker"});
    TRY_ASSIGN(std::string said, run_tool(words));
    while (said.ends_with('\n')) said.pop_back();
    return said;
  }
  Result<std::string> inspect(const std::string& format) {
    return docker({"inspect", "--format", format, id_});
  }
  Result<State> state() {
    TRY_ASSIGN(const std::string all,
               inspect("{{.State.Status}} {{.State.ExitCode}} {{.RestartCount}}"));
    State state;
    std::istringstream(all) >> state.status >> state.exit_code >> state.restarts;
    return state;
  }

  Result<std::string> watch() {
    TRY_ASSIGN(const State now, state());
    return now.status == "running" || now.status == "paused" ? "running" : "down";
  }

  // A restart policy may have started it again already.
  Result<std::string> fell() {
    TRY_ASSIGN(const State now, state());
    const bool restarted = now.restarts > seen_restarts_;
    seen_restarts_ = now.restarts;
    const bool is_up = now.status == "running" || now.status == "paused";
    if (restarted) return "Docker restarted the container";
    return is_up || ended_ ? "no" : describe(now);
  }

  Result<std::string> start() {
    TRY(docker({"start", id_}));
    ended_ = false;
    TRY_ASSIGN(const State now, state());
    seen_restarts_ = now.restarts;
    return now.status;
  }

  Result<std::string> end(std::vector<std::string> command) {
    // Nobody is told anything who stands still.
    TRY_ASSIGN(const State before, state());
    if (before.status == "paused" && command.front() == "stop") TRY(docker({"unpause", id_}));
    ended_ = true;
    TRY(docker(std::move(command)));
    TRY(docker({"wait", id_}));
    TRY_ASSIGN(const State now, state());
    return describe(now);
  }

  Result<std::string> pause(const char* verb, const char* expected) {
    TRY(docker({verb, id_}));
    TRY_ASSIGN(const State now, state());
    if (now.status != expected) return fail(Errc::refused, "the container is " + now.status);
    return now.status;
  }

  Result<std::string> heal() {
    TRY_ASSIGN(const State now, state());
    if (now.status == "paused") TRY(docker({"unpause", id_}));
    if (now.status != "paused" && now.status != "running") TRY(start());
    return "healed";
  }

  Result<std::string> said(const std::string& text) {
    TRY_ASSIGN(const std::string log, docker({"logs", id_}));
    std::istringstream lines(log);
    return std::to_string(count_lines_with(lines, text));
  }

  static std::string describe(const State& state) {
    return state.exit_code == kKilled ? "ended by signal 9"
                                      : fmt::format("exit code {}", state.exit_code);
  }

  const std::string id_;
  std::mutex lock_;
  bool ended_ = false;  // by us
  int seen_restarts_ = 0;
};

class ContainerCluster final : public Cluster {
 public:
  Status find(const std::vector<std::string>& ids) {
    for (const std::string& id : ids) {
      containers_.push_back(std::make_unique<Container>(id));
      TRY_ASSIGN(Place place, containers_.back()->find());
      places_.push_back(std::move(place));
    }
    return {};
  }
  [[nodiscard]] const std::vector<Place>& places() const override { return places_; }
  [[nodiscard]] const Place* spare() const override { return nullptr; }
  Result<std::string> ask(std::size_t node, const std::string& line) override {
    return containers_.at(node)->obey(line);
  }

 private:
  std::vector<std::unique_ptr<Container>> containers_;
  std::vector<Place> places_;
};

}  // namespace

Result<std::unique_ptr<Cluster>> find_containers(const ClusterOptions& options) {
  auto cluster = std::make_unique<ContainerCluster>();
  TRY(cluster->find(options.names));
  return cluster;
}

}  // namespace lockstep::chaos
