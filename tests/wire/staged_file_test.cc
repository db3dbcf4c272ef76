// Steps of a load in pieces: golden bytes, round trips, and what is none of them.
#include "wire/staged_file.h"

#include <gtest/gtest.h>

#include "wire/compression.h"

namespace lockstep::wire {
namespace THIS_FILE {

TEST(StagedFile, golden_bytes_of_a_piece) {
  using namespace std::string_literals;
  const std::string bytes =
      encode_staged(StagedPiece{.load = "ab", .offset = 258, .bytes = 3, .packed = "xyz"});
  EXPECT_EQ(bytes.substr(0, 2), "\2\7"s);  // version, kind
  EXPECT_EQ(bytes.substr(40),              // after the header, which command_test.cc has
            "\5\0\0\0piece\4\0\0\0"
            "\0\0\0\0\3\2\0\0\0ab"
            "\0\0\0\0\1\2\1\0\0\0\0\0\0"
            "\0\0\0\0\1\3\0\0\0\0\0\0\0"
            "\0\0\0\0\4\3\0\0\0xyz"s);
}

TEST(StagedFile, steps_come_back) {
  const std::string piece =
      encode_staged(StagedPiece{.load = "n", .offset = 7, .bytes = 9, .packed = "p"});
  const auto first = staged_step(decode_command(piece).value());
  ASSERT_TRUE(first && std::holds_alternative<StagedPiece>(*first));
  EXPECT_EQ(std::get<StagedPiece>(*first).offset, 7u);
  EXPECT_EQ(std::get<StagedPiece>(*first).packed, "p");
  const std::string whole = encode_staged(StagedFile{.load = "n", .bytes = 9, .hash = ~0ULL});
  const auto second = staged_step(decode_command(whole).value());
  ASSERT_TRUE(second && std::holds_alternative<StagedFile>(*second));
  EXPECT_EQ(std::get<StagedFile>(*second).hash, ~0ULL);
  EXPECT_TRUE(has_key(whole));
  const std::string drop = encode_staged(StagedDrop{"n"});
  const auto third = staged_step(decode_command(drop).value());
  ASSERT_TRUE(third && std::holds_alternative<StagedDrop>(*third));
}

TEST(StagedFile, others_are_no_steps) {
  const auto is_step = [](const std::string& bytes) {
    return staged_step(decode_command(bytes).value()).has_value();
  };
  CommandWriter odd(CommandKind::stage, false, false, {});
  odd.statement("drop");
  EXPECT_FALSE(is_step(odd.take()));
  CommandWriter other(CommandKind::execute, false, false, {});
  other.statement("drop");
  other.parameter("", std::string_view("n"));
  EXPECT_FALSE(is_step(other.take()));
  EXPECT_FALSE(is_step(encode_staged(StagedDrop{""})));
  EXPECT_FALSE(is_step(encode_staged(
      StagedPiece{.load = "n", .offset = 0, .bytes = kStagedPieceMax + 1, .packed = "p"})));
}

TEST(Compression, unpacks_to_its_size_only) {
  const std::string plain(100'000, 'x');
  const std::string packed = compress(plain);
  EXPECT_LT(packed.size(), 1'000u);
  EXPECT_EQ(decompress(packed, plain.size()).value(), plain);
  EXPECT_FALSE(decompress(packed, plain.size() - 1));
  EXPECT_FALSE(decompress(packed, plain.size() + 1));
}

}  // namespace THIS_FILE
}  // namespace lockstep::wire
