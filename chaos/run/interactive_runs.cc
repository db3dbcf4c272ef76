#include "chaos/run/interactive_runs.h"

#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

constexpr Duration kInteractiveIdleLimit = milliseconds(100);

// Release 0.1.0 has no interactive transactions.
bool has_interactive_transactions(const std::string& program) {
  return run_tool({program, "-h"}).value_or("").contains("-transaction-idle-timeout");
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

}  // namespace lockstep::chaos
