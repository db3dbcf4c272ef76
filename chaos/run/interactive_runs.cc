#include "chaos/run/interactive_runs.h"

#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

constexpr Duration kInteractiveIdleLimit = milliseconds(100);

bool has_flag(const std::string& program, const char* flag) {
  return run_tool({program, "-h"}).value_or("").contains(flag);
}

// Release 0.1.0 has no interactive transactions.
bool has_interactive_transactions(const std::string& program) {
  return has_flag(program, "-transaction-idle-timeout");
}

}  // namespace

std::optional<Duration> idle_limit_for(const SwarmOptions& options, std::uint64_t seed) {
  const bool starts_nodes =
      options.backend == Backend::namespaces || options.backend == Backend::processes;
  if (!starts_nodes || options.plan || seed % 2 == 0) return std::nullopt;
  if (!has_interactive_transactions(options.program)) return std::nullopt;
  if (!options.other_program.empty() && !has_interactive_transactions(options.other_program))
    return std::nullopt;
  return kInteractiveIdleLimit;
}

// The setting needs cluster version 2, which came with -shutdown-delay. A second binary may lack
// it.
bool uses_concurrent_transactions(const SwarmOptions& options, std::uint64_t seed) {
  return seed % 4 == 3 && options.other_program.empty() && idle_limit_for(options, seed) &&
         has_flag(options.program, "-shutdown-delay");
}

}  // namespace lockstep::chaos
