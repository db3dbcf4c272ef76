// What is written is gzip to others, whichever pieces it comes in.
#include "api/text/gzip.h"

#include <gtest/gtest.h>
#include <zlib.h>

#include <string>

namespace lockstep::api {
namespace THIS_FILE {

std::string inflated(std::string file) {
  z_stream stream{};
  EXPECT_EQ(inflateInit2(&stream, 15 + 16), Z_OK);
  std::string out(4u << 20, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(file.data());
  stream.avail_in = static_cast<uInt>(file.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  // The end is only found if length and checksum are right.
  EXPECT_EQ(inflate(&stream, Z_FINISH), Z_STREAM_END);
  EXPECT_EQ(stream.avail_in, 0U);
  out.resize(stream.total_out);
  inflateEnd(&stream);
  return out;
}

TEST(Gzip, comes_back_as_it_was) {
  std::string text;
  for (int i = 0; text.size() < 1'000'000; ++i) text += std::to_string(i * 7919 % 10'007);
  for (const std::size_t piece : {1'000U, 65'536U, 2'000'000U}) {
    GzipWriter writer;
    std::string file;
    for (std::size_t at = 0; at < text.size(); at += piece)
      writer.append(file, text.substr(at, piece));
    writer.finish(file);
    EXPECT_LT(file.size(), text.size());
    EXPECT_EQ(inflated(file), text);
  }
}

TEST(Gzip, nothing_is_a_file_too) {
  GzipWriter writer;
  std::string file;
  writer.finish(file);
  EXPECT_EQ(inflated(file), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
