// The SQL tokenizer and splitter read any bytes as SQLite does, in whatever pieces they arrive.
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

#include "base/check.h"
#include "fuzz/scanner_oracle.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  // The oracle takes quadratic time, and longer texts have no other kinds of tokens.
  constexpr std::size_t kBytesMax = 400;
  if (size > kBytesMax) return -1;
  static lockstep::ScannerOracle oracle;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const std::string difference = oracle.difference(text, 1 + size % 7);
  if (!difference.empty()) std::fprintf(stderr, "%s\n", difference.c_str());
  CHECK(difference.empty());
  return 0;
}
