// The formats that cluster version 2 adds: receipts in page entries, and the frames of attempts.
#include "wire/attempt.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "generators.h"
#include "wire/page_entry.h"

namespace lockstep::wire {
namespace THIS_FILE {

using namespace std::string_literals;

std::vector<Receipt> any_receipts() {
  std::vector<Receipt> receipts(*rc::gen::inRange<std::size_t>(0, 5));
  for (Receipt& receipt : receipts) {
    receipt.sender = any_u64();
    receipt.request = any_u64();
    if (*rc::gen::arbitrary<bool>()) receipt.result = any_bytes();
  }
  return receipts;
}

std::string frame_of(FrameBody body) {
  Frame frame{.from = {"a"}, .to = {"b"}, .body = std::move(body)};
  frame.version = kAttemptsVersion;
  return encode_frame(frame);
}

// Of a frame from frame_of().
constexpr std::size_t kBodyAt = 64;

RC_GTEST_PROP(Receipts, come_back_from_an_entry_and_leave_its_pages_alone, ()) {
  const std::vector<Receipt> receipts = any_receipts();
  const PageEntryHeader header{.begins = true, .commits = true, .pages = 2};
  const std::string diff = "\x10\0\x01\0x"s;
  PageEntryWriter writer;
  writer.add(2, diff);
  std::string entry = writer.finish(header);
  add_receipts(entry, encode_receipts(receipts));
  RC_ASSERT(decode_receipts(receipts_in(entry)) == receipts);
  const PageEntry decoded = decode_page_entry(entry).value();
  RC_ASSERT(decoded.header == header);
  RC_ASSERT(decoded.changes.size() == 1U);
  RC_ASSERT(decoded.changes[0].diff == diff);
}

RC_GTEST_PROP(Receipts, that_are_cut_give_only_the_whole_ones, ()) {
  const std::vector<Receipt> receipts = any_receipts();
  const std::string bytes = encode_receipts(receipts);
  for (std::size_t length = 0; length < bytes.size(); ++length) {
    const std::vector<Receipt> whole = decode_receipts(bytes.substr(0, length));
    RC_ASSERT(whole.size() < receipts.size());
    RC_ASSERT(std::equal(whole.begin(), whole.end(), receipts.begin()));
  }
}

TEST(Receipts, golden_bytes) {
  const std::vector<Receipt> receipts = {{.sender = 1, .request = 2, .result = "x"},
                                         {.sender = 3, .request = 4}};
  EXPECT_EQ(encode_receipts(receipts),
            "\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01\x01\0\0\0x"
            "\x03\0\0\0\0\0\0\0\x04\0\0\0\0\0\0\0\0"s);
}

TEST(AttemptFrames, golden_bytes) {
  const auto version_type_and_body = [](FrameBody body) {
    return frame_of(std::move(body)).erase(2, kBodyAt - 2);
  };
  EXPECT_EQ(version_type_and_body(SettleRequest{.id = 1, .term = {2}}),
            "\x09\x15\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0"s);
  EXPECT_EQ(version_type_and_body(SettleReply{.id = 1, .last = {2}}),
            "\x09\x16\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0"s);
  EXPECT_EQ(
      version_type_and_body(OpenStreams{.term = {1}, .owner = 2, .last_step = 3, .streams = {4}}),
      "\x09\x17\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0"
      "\x01\0\0\0\x04\0\0\0\0\0\0\0"s);
  Forward step;
  step.id = 5;
  step.kind = ForwardKind::step;
  EXPECT_EQ(version_type_and_body(step), "\x09\x02\x02\x05"s + std::string(31, '\0'));
}

TEST(AttemptFrames, are_refused_at_version_1) {
  for (const FrameBody& body :
       {FrameBody(SettleRequest{}), FrameBody(SettleReply{}), FrameBody(OpenStreams{})}) {
    std::string bytes = frame_of(body);
    EXPECT_TRUE(decode_frame(bytes));
    bytes[0] = 8;
    EXPECT_FALSE(decode_frame(bytes));
  }
}

TEST(AttemptFrames, with_an_unknown_kind_or_unsorted_streams_are_refused) {
  std::string bytes = frame_of(Forward{});
  bytes[kBodyAt] = 3;
  EXPECT_TRUE(decode_frame(bytes));
  bytes[kBodyAt] = 4;
  EXPECT_FALSE(decode_frame(bytes));
  EXPECT_FALSE(decode_frame(frame_of(OpenStreams{.streams = {2, 1}})));
}

RC_GTEST_PROP(Receipts, are_read_alike_with_and_without_a_request_count, (std::uint32_t count)) {
  const std::vector<Receipt> receipts = any_receipts();
  std::string bytes = encode_receipts(receipts);
  RC_ASSERT(!request_count_in(bytes).has_value());
  append_request_count(bytes, count);
  RC_ASSERT(request_count_in(bytes).value() == count);
  RC_ASSERT(decode_receipts(bytes) == receipts);
}

}  // namespace THIS_FILE
}  // namespace lockstep::wire
