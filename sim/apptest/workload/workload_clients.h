// WorkloadClients sends the transactions of a workload file, and checks its invariants after every
// commit. A seed and the replay of its plan give it the same steps, so both take the same course.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "sim/apptest/workload/invariant_checker.h"
#include "sim/apptest/workload/workload_advice.h"
#include "sim/apptest/workload/workload_file.h"
#include "sim/clients/answer.h"
#include "sim/oracles/committed_log.h"
#include "sim/run/run.h"
#include "sim/run/user_workload.h"

namespace lockstep::sim {

class WorkloadClients final : public UserClients {
 public:
  // The arguments outlive it, and no time passes in `world` afterwards. `recorder` may be null.
  WorkloadClients(const WorkloadFile& file, World& world, PlanRecorder* recorder);

  bool set_up() override;
  void perform(const PlanStep& step) override { perform(step, nullptr); }
  // Calls `done`, unless it is empty, after the last attempt.
  void perform(const PlanStep& step, std::function<void()> done);
  [[nodiscard]] bool is_idle() const override { return busy_.empty(); }
  void finish() override;

  [[nodiscard]] const Record::Count& count() const { return count_; }
  // The transactions that have not succeeded, by their lines.
  [[nodiscard]] Warnings warnings() const;

 private:
  struct Call {
    SentTransaction* sent = nullptr;
    std::size_t client = 0;
    std::size_t machine = 0;
    Rng rng;  // It chooses the node of each retry.
    std::function<void()> done;
  };

  void check_commits();
  bool run_setup();
  void send(Call call);
  void note_result(const UserTransaction& transaction, const Answer& answer);
  void take_answer(Call call, const Answer& answer);

  const WorkloadFile& file_;
  World& world_;
  PlanRecorder* recorder_;
  EntryAt log_;
  InvariantChecker checker_;
  LogIndex checked_;
  std::uint64_t failed_setups_ = 0;
  std::string setup_error_;
  std::deque<SentTransaction> sent_;
  std::set<std::size_t> busy_;  // The clients that have a transaction under way.
  Record::Count count_;
  // By line: each transaction that has not succeeded yet, with its first SQL error, if any.
  std::map<std::size_t, std::string> unsuccessful_;
};

}  // namespace lockstep::sim
