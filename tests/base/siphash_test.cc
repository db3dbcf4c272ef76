#include "base/siphash.h"

#include <gtest/gtest.h>

#include <string>

namespace lockstep {
namespace THIS_FILE {

// Key and texts of the authors' test vectors: the bytes 0, 1, 2, ...
TEST(SipHash, gives_its_authors_test_vectors) {
  const SipKey key{0x0706050403020100ULL, 0x0f0e0d0c0b0a0908ULL};
  std::string text;
  for (int i = 0; i < 15; ++i) text += static_cast<char>(i);
  EXPECT_EQ(siphash(key, ""), 0x726fdb47dd0e0e31ULL);
  EXPECT_EQ(siphash(key, text.substr(0, 1)), 0x74f839c593dc67fdULL);
  EXPECT_EQ(siphash(key, text.substr(0, 8)), 0x93f5f5799a932462ULL);
  EXPECT_EQ(siphash(key, text), 0xa129ca6149be45e5ULL);
}

}  // namespace THIS_FILE
}  // namespace lockstep
