// Workload files: the parser rejects any text with a line number, or returns a workload whose
// requests the API accepts.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "api/json/json_request.h"
#include "base/check.h"
#include "sim/apptest/workload/workload_file.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace lockstep;
  const auto workload = sim::parse_workload({reinterpret_cast<const char*>(data), size});
  if (!workload) {
    CHECK(workload.error().text.starts_with("line "));
    return 0;
  }
  CHECK(workload->setup.empty() ||
        api::parse_statements(sim::setup_body(workload->setup), {}).has_value());
  Rng rng(size);
  for (const sim::UserTransaction& transaction : workload->transactions) {
    const auto command = api::parse_statements(sim::transaction_body(transaction, rng, 1), {});
    // JSON has numbers that SQLite has not.
    CHECK(command.has_value() || command.error().text.contains("number"));
  }
  return 0;
}
