// A script's transaction has its results only at its end, but the output commands between its
// statements must apply in their order. This notes where each result belongs, and how it looks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "shell/session/session.h"

namespace lockstep::shell {

class ResultOrder {
 public:
  struct Slot {
    std::size_t statement = 0;  // Its index in the transaction.
    std::size_t place = 0;      // See Output::reserve().
    Look look;
    bool blob_array = false;
  };

  ResultOrder() = default;
  // Call this at the BEGIN.
  explicit ResultOrder(const Output& output)
      : redirections_(output.redirections()), began_in_file_(!output.path().empty()) {}

  // Call this for each statement, except for the one that ends the transaction.
  void note_statement(const Output& output);
  // Reserves a place for the rows of a statement.
  void reserve(Session& session, std::size_t statement);
  // Forgets the places, so the results are printed where and how the output then goes.
  void clear() { slots_.clear(); }

  // Whether all results belong in the present file, because the transaction's only .output comes
  // after its last statement.
  [[nodiscard]] bool is_captured(const Output& output) const;
  // Returns the slot of the statement, or else that of the next one that has a slot, or null.
  [[nodiscard]] const Slot* find(std::size_t statement) const;

 private:
  std::vector<Slot> slots_;
  std::uint64_t redirections_ = 0;
  bool began_in_file_ = false;
  bool is_redirected_inside_ = false;
};

}  // namespace lockstep::shell
