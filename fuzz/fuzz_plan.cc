// A plan file of the simulator: any bytes are a plan whose text reads back the same, or an error
// with a line number that is safe to print.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "sim/plan/plan.h"
#include "sim/run/plan_settings.h"

namespace sim = lockstep::sim;

namespace {

void check_error(const lockstep::Error& error) {
  CHECK(error.text.starts_with("line "));
  for (const char c : error.text) CHECK(static_cast<unsigned char>(c) >= 0x20);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto plan = sim::parse_plan({reinterpret_cast<const char*>(data), size});
  if (!plan) {
    check_error(plan.error());
    return 0;
  }
  if (const auto swarm = sim::plan_swarm(*plan); !swarm) check_error(swarm.error());
  const std::string text = sim::plan_text(*plan);
  const auto again = sim::parse_plan(text);
  CHECK(again && sim::plan_text(*again) == text);
  return 0;
}
