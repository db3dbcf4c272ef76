// A batch in portions is the batch, and never all in memory.
#include "storage/log/batch_writer.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "tests/storage/support.h"

namespace lockstep::storage {
namespace THIS_FILE {

RC_GTEST_PROP(BatchWriter, writes_the_bytes_of_the_format_in_any_portions, ()) {
  // Around the ends of blocks, where the head of an entry is cut.
  const auto size = rc::gen::oneOf(rc::gen::inRange<std::size_t>(0, 20),
                                   rc::gen::inRange<std::size_t>(3980, 4100),
                                   rc::gen::inRange<std::size_t>(0, 20'000));
  const auto sizes = *rc::gen::nonEmpty(rc::gen::container<std::vector<std::size_t>>(size));
  const std::uint64_t portion = kBlockBytes * *rc::gen::inRange<std::uint64_t>(1, 5);
  const std::string lead(kBlockBytes * *rc::gen::inRange<std::uint64_t>(0, 3), 'L');
  Rng rng(sizes.size());
  std::vector<raft::Entry> entries;
  for (const std::size_t bytes : sizes) {
    std::string payload(bytes, '\0');
    for (char& c : payload) c = static_cast<char>(rng.next());
    entries.push_back(test::command(entries.size() + 7, 3, std::move(payload)));
  }
  sim::SimDisk disk(Rng(1));
  std::size_t longest = 0;
  disk.observe([&](std::string_view, std::string_view, std::uint64_t, std::string_view bytes) {
    longest = std::max(longest, bytes.size());
  });
  const auto file = disk.open("log", env::OpenMode::create);
  BatchWriter batch({4, 5}, 6, entries, {Term{2}, LogIndex{1}}, portion);
  RC_ASSERT(batch.write(**file, 0, lead).has_value());
  const std::string expected = encode_batch({4, 5}, 6, entries, {Term{2}, LogIndex{1}});
  RC_ASSERT(*disk.contents("log") == lead + expected);
  RC_ASSERT(batch.bytes() == expected.size());
  RC_ASSERT(batch.header().checksum == decode_batch_header(expected)->checksum);
  RC_ASSERT(longest <= lead.size() + portion);
}

}  // namespace THIS_FILE
}  // namespace lockstep::storage
