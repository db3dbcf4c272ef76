// Which transaction must have come before which, as a graph: by the data (ww, wr, rw; Adya's
// direct serialization graph) and by the order of processes and of real time.
//
// Some orders hold between every one of many and every one of many others. Helper nodes keep the
// graph linear there: a link into a helper goes on by `pass` links, which add nothing to a path.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "sim/check/txn/anomalies.h"
#include "sim/check/txn/lists.h"
#include "sim/check/txn/versions.h"

namespace lockstep::check {

enum class Link : std::uint8_t {
  ww,        // appended behind what the other had appended
  wr,        // saw as last element what the other had appended
  rw,        // appended what the other had not seen yet
  process,   // the next one of the same process
  realtime,  // called after the other had returned
  pass,
  count_
};
inline constexpr std::size_t kLinks = static_cast<std::size_t>(Link::count_);

struct Edge {
  std::uint32_t to = 0;
  Link link = Link::pass;
  Name key = 0;      // ww, wr, rw, and pass behind rw
  Name element = 0;  // the one appended or seen
};

class Dependencies {
 public:
  Dependencies(const ListHistory& history, const Versions& versions);

  // Nodes below transactions() are the history's transactions, failed ones without edges.
  [[nodiscard]] std::uint32_t transactions() const { return transactions_; }
  [[nodiscard]] std::uint32_t nodes() const {
    return static_cast<std::uint32_t>(first_.size()) - 1;
  }
  [[nodiscard]] std::span<const Edge> from(std::uint32_t node) const {
    return std::span(edges_).subspan(first_[node], first_[node + 1] - first_[node]);
  }
  // False: nothing depends on anything, by data or by that order.
  [[nodiscard]] bool any(Order order) const;

 private:
  struct Raw {
    std::uint32_t from;
    Edge edge;
  };

  void add(std::uint32_t from, Edge edge);
  void add_reads(const ListHistory& history, const Versions& versions);
  void add_appends(const ListHistory& history, const Versions& versions, Name key);
  void add_unseen(Name key, std::size_t last);
  void add_processes(const ListHistory& history);
  void add_realtime(const ListHistory& history);
  void sort();

  std::uint32_t transactions_;
  std::uint32_t helpers_;  // the next helper's number
  std::vector<Raw> raw_;
  std::vector<Edge> edges_;
  std::vector<std::uint32_t> first_;
  std::array<std::uint64_t, kLinks> counts_{};
  bool has_realtime_ = false;  // between two transactions

  // While building, by key: transactions that saw each state of it (0: nothing yet, n: n elements),
  // and those whose appends nobody saw, with the element.
  std::vector<std::vector<std::vector<std::uint32_t>>> readers_;
  std::vector<std::vector<std::pair<std::uint32_t, Name>>> unseen_;
};

}  // namespace lockstep::check
