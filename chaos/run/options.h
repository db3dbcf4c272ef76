// The command line of lockstep-chaos.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "chaos/agent/agent.h"
#include "chaos/run/swarm.h"

namespace lockstep::chaos {

enum class Verb { help, swarm, replay, table, agent, check, doctor, heal };

struct Options {
  Verb verb = Verb::help;
  SwarmOptions swarm;
  AgentOptions agent;
  std::string subject;       // check: a folder; replay: a file
  std::uint64_t tries = 10;  // replay; table: of each fault, 1 if nothing else is said
};

// Without the program's name. `beside`: the folder of this program, where lockstepd is looked for.
// Errc::invalid: what is wrong, in one line.
Result<Options> parse_options(const std::vector<std::string_view>& arguments,
                              const std::string& beside);
std::string usage();

}  // namespace lockstep::chaos
