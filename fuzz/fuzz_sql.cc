// No statement ends a node, and replicas hold the same data, whatever the statements
// and however each of them came there (sql_story.h). How many statements succeeded is said at the
// end, and too few are a failure of the fuzzer itself.
#include <cinttypes>
#include <cstdio>
#include <cstdlib>

#include "base/check.h"
#include "fuzz/sql_replica.h"
#include "fuzz/sql_story.h"

using lockstep::fuzz::share;

extern "C" int LLVMFuzzerInitialize(int*, char***) {
  std::atexit([] {
    std::fprintf(stderr, "stat::told_statements: %" PRIu64 "\nstat::told_succeeded: %" PRIu64 "\n",
                 share().statements, share().succeeded);
  });
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  lockstep::fuzz::tell_sql_story(data, size);
  constexpr std::uint64_t kEnough = 20'000;
  if (share().statements > kEnough) CHECK(share().succeeded * 2 > share().statements);
  return 0;
}
