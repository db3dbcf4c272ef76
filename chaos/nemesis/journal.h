// Journal: what was broken, when, and how we know. A fault that did not show any effect is not
// counted as one.
#pragma once

#include <chrono>
#include <cstdint>
#include <fstream>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace lockstep::chaos {

enum class Stage { asked, installed, effective, healed };

// A state that a fault reached, or did not, by the evidence in `words`.
struct Entry {
  Duration at{};  // since the journal's beginning
  std::string fault;
  std::string where;
  Stage stage = Stage::asked;
  bool reached = true;
  std::string words;
};

struct FaultCount {
  std::uint64_t asked = 0;
  std::uint64_t effective = 0;
};

class Journal {
 public:
  // A line of JSON for each state goes to the file.
  Journal(const std::string& path, std::chrono::steady_clock::time_point began)
      : began_(began), file_(path) {}

  // `evidence`: what was seen, in the words of who saw it. `former`: the name that earlier releases
  // wrote into the file, if it is not the one that `lockstep-chaos run` wrote.
  void note(const std::string& fault, const std::string& where, Stage stage,
            const std::string& evidence, std::string_view former = {});
  // A state that was not reached, and why.
  void note_failure(const std::string& fault, const std::string& where, Stage stage,
                    const std::string& reason, std::string_view former = {});

  [[nodiscard]] const std::map<std::string, FaultCount>& counts() const { return counts_; }
  [[nodiscard]] FaultCount sum() const;
  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }

 private:
  void write(Entry entry, std::string_view former);

  const std::chrono::steady_clock::time_point began_;
  std::ofstream file_;
  std::vector<Entry> entries_;
  std::map<std::string, FaultCount> counts_;
};

}  // namespace lockstep::chaos
