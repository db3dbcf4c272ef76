// Nemesis: breaks a cluster, one fault after another, drawn from a seed. Each fault is asked for,
// installed, seen to have an effect, and healed, and the journal says by what each was seen.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "chaos/cluster/cluster.h"
#include "chaos/nemesis/journal.h"
#include "chaos/util/deadline.h"
#include "chaos/workload/verdict.h"
#include "chaos/workload/workload.h"

namespace lockstep::chaos {

class Nemesis {
 public:
  struct Options {
    std::uint64_t seed = 0;
    std::vector<std::string> only = {};  // names of faults; empty: all that this cluster can have
    Duration hold_max = milliseconds(1000);
    Duration pause_max = milliseconds(100);
  };

  // The references outlive it.
  Nemesis(Cluster& cluster, Workload& workload, Journal& journal, Options options);

  // Errc::io: an agent does not answer. Errc::invalid: none of the wanted faults can be had here.
  Status prepare();
  // Until `end`, or until something is proven that ends the run. In between the cluster is whole.
  Verdict run(Deadline end);
  // Everything is healed, and the agents say so. infrastructure: one does not. node_ended: one had
  // ended.
  Verdict heal();

  // A kind of fault, and what it needs of those beside the nodes (agent.h, `can`).
  struct Kind {
    std::string_view name;
    std::string_view needs;  // words, all of them
    std::string_view story;
    void (*act)(Nemesis&);
  };
  static std::span<const Kind> kinds();

  // The following also serve the replay of plans (chaos/plan/), and may be called from any thread.
  // What all nodes can have, in the words of the agents' `can`.
  [[nodiscard]] const std::set<std::string>& able() const { return able_; }
  // Cluster::ask(), which also tells the workload if a process ends or starts.
  Result<std::string> ask(std::size_t node, const std::string& line);
  struct Leader {
    std::size_t node = 0;
    std::uint64_t term = 0;
  };
  // Of the nodes that take themselves for the leader, the one of the newest term.
  [[nodiscard]] std::optional<Leader> leader_with_term() const;
  [[nodiscard]] std::optional<std::size_t> leader() const;
  static constexpr Duration kReadyPatience = seconds(30);
  // Waits for all nodes that clients use.
  [[nodiscard]] bool await_ready(Duration patience = kReadyPatience);
  Result<std::string> remove_member(const std::string& id, std::size_t asked);

 private:
  using Step = std::function<Result<std::string>()>;

  // One fault from the beginning to the end. False: one of its states was not seen.
  bool play(const std::string& where, const Step& install, const Step& evidence, const Step& heal);
  // Again and again while it is Errc::refused, for `patience` at most.
  Result<std::string> eventually(const Step& step, Duration patience = seconds(3));
  // What an agent counts, once that is more than nothing: "3 packets".
  Result<std::string> counted(std::size_t node, const std::string& line, const std::string& what);
  // Until a node's log holds this text more often than `before`, an answer to `said`.
  Result<std::string> await_line(std::size_t node, const std::string& text,
                                 const std::string& before);
  // A member of store.raft in a node's /status. Errc::refused: it does not answer.
  [[nodiscard]] Result<std::string> raft_fact(std::size_t node, const std::string& name) const;
  // Until all of the first so many nodes are ready, and each says that it votes.
  Result<std::string> await_voters(std::size_t nodes);
  // Whether a node may lose its data or its seat now, and the others are still a majority that has
  // everything.
  [[nodiscard]] bool can_spare_one();
  Result<std::string> ask_all(const std::string& line);
  [[nodiscard]] const Place& place_of(std::size_t node) const {
    return node < cluster_.places().size() ? cluster_.places()[node] : *cluster_.spare();
  }
  [[nodiscard]] std::string name_of(std::size_t node) const { return place_of(node).name; }

  std::size_t any() { return rng_.below(cluster_.places().size()); }
  std::size_t leader_or_any() { return leader().value_or(any()); }
  [[nodiscard]] std::size_t next_to(std::size_t node) const {
    return (node + 1) % cluster_.places().size();
  }
  [[nodiscard]] bool await_ready(const Place& place, Duration patience);

  // The kinds.
  void kill(std::size_t node);
  void kill_all();
  void kill_again_and_again(std::size_t node);
  void kill_frozen(std::size_t node);
  void terminate(std::size_t node);
  void freeze(std::size_t node);
  // From its next `others` neighbours.
  void cut(std::size_t node, const std::string& how, std::size_t others);
  void cut_all();
  // One in `one_in` of its messages is what `fault` says (message_proxy.h).
  void spoil_messages(std::size_t node, const std::string& fault, unsigned one_in);
  // By SIGTERM. A bug if the exit code is not 0.
  Result<std::string> end_well(std::size_t node);

  // disk_faults.cc
  void power(std::size_t node);
  void power_all();
  void fill_disk(std::size_t node);
  // `line`: "fail" or "read-only".
  void fail_disk(std::size_t node, const std::string& line);
  void rot(std::size_t node);
  void damage_file(std::size_t node);
  // Waits until the damaged node serves again, and replaces it if it refuses to start.
  Result<std::string> repair_or_replace(std::size_t node);
  void roll_back();
  // `line`: how it ends there, "kill" or "power".
  void crash_at_point(const std::string& line);

  // link_faults.cc
  // The spare node joins first. Pairs of seats, 0 to 3, whose nodes do not reach each other.
  void cut_four(const std::vector<std::pair<std::size_t, std::size_t>>& apart);
  void unplug(std::size_t node);
  void hold_message();

  // load_faults.cc
  void starve(std::size_t node);
  void slow_clients(std::size_t node);
  void half_clients(std::size_t node);

  // member_faults.cc
  void lose_disk(std::size_t node);
  void remove(std::size_t node);
  void add_fourth();
  Result<std::string> dismiss_fourth();
  void move_port(std::size_t node);
  void restart_all();
  void swap_binaries();
  void hand_over();
  Result<std::string> ask_to_hand_over(std::size_t node);
  void snapshot(std::size_t node);

  // clock_faults.cc
  Result<std::string> set_clock_right(std::size_t node);
  void step_clock(std::size_t node);
  void strobe_clock(std::size_t node);
  void bend_rate(std::size_t node);
  void leap_clock(std::size_t node);
  void slow_disk(std::size_t node);
  void slow_disks();

  Cluster& cluster_;
  Workload& workload_;
  Journal& journal_;
  const Options options_;
  Rng rng_;
  std::set<std::string> able_;      // what all nodes can have
  std::vector<const Kind*> kinds_;  // to draw from
  const Kind* kind_ = nullptr;      // the present one
  // False: a fault of data or of members may have left something behind that nobody sees.
  bool whole_ = true;
  Verdict verdict_;
};

}  // namespace lockstep::chaos
