#include "api/text/gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include <algorithm>
#include <array>

#include "base/check.h"
#include "base/no_memory.h"

namespace lockstep::api {

// The most that zlib allocates for a stream with these parameters, roughly.
constexpr std::size_t kZlibStateBytes = 256u << 10;

struct GzipWriter::State {
  z_stream stream{};

  void deflate(std::string& out, std::string_view in, int flush) {
    stream.next_in = reinterpret_cast<const Bytef*>(in.data());
    stream.avail_in = static_cast<uInt>(in.size());
    std::array<char, 16u << 10> buffer{};
    do {
      stream.next_out = reinterpret_cast<Bytef*>(buffer.data());
      stream.avail_out = static_cast<uInt>(buffer.size());
      const int code = ::deflate(&stream, flush);
      // Z_BUF_ERROR: there was nothing left to do.
      CHECK(code == Z_OK || code == Z_STREAM_END || code == Z_BUF_ERROR);
      out.append(buffer.data(), buffer.size() - stream.avail_out);
    } while (stream.avail_out == 0);
    CHECK(stream.avail_in == 0);
  }
};

GzipWriter::GzipWriter() : state_(std::make_unique<State>()) {
  constexpr int kWindowBits = 15;
  constexpr int kGzip = 16;
  constexpr int kMemoryLevel = 8;
  const int code = deflateInit2(&state_->stream, Z_BEST_SPEED, Z_DEFLATED, kWindowBits + kGzip,
                                kMemoryLevel, Z_DEFAULT_STRATEGY);
  if (code == Z_MEM_ERROR) fail_allocation(kZlibStateBytes);
  CHECK(code == Z_OK);
}

GzipWriter::~GzipWriter() {
  deflateEnd(&state_->stream);
}

void GzipWriter::append(std::string& out, std::string_view bytes) {
  state_->deflate(out, bytes, Z_NO_FLUSH);
}

void GzipWriter::finish(std::string& out) {
  state_->deflate(out, {}, Z_FINISH);
}

struct GzipReader::State {
  z_stream stream{};
  bool member_ended = false;
};

GzipReader::GzipReader() : state_(std::make_unique<State>()) {
  constexpr int kGzipWindowBits = 15 + 16;
  const int code = inflateInit2(&state_->stream, kGzipWindowBits);
  if (code == Z_MEM_ERROR) fail_allocation(kZlibStateBytes);
  CHECK(code == Z_OK);
}

GzipReader::~GzipReader() {
  inflateEnd(&state_->stream);
}

Result<std::string> GzipReader::read(std::string_view& input, std::size_t bytes_max) {
  constexpr std::size_t kInputMax = 1u << 30;  // zlib counts in 32 bits
  z_stream& stream = state_->stream;
  std::string out(bytes_max, '\0');
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  while (stream.avail_out > 0 && !(state_->member_ended && input.empty())) {
    if (state_->member_ended) CHECK(inflateReset(&stream) == Z_OK);
    const std::size_t offered = std::min(input.size(), kInputMax);
    stream.next_in = reinterpret_cast<const Bytef*>(input.data());
    stream.avail_in = static_cast<uInt>(offered);
    const int code = ::inflate(&stream, Z_NO_FLUSH);
    input.remove_prefix(offered - stream.avail_in);
    state_->member_ended = code == Z_STREAM_END;
    if (code == Z_BUF_ERROR) break;  // It needs more input.
    if (code != Z_OK && code != Z_STREAM_END)
      return fail(Errc::invalid, std::string("cannot decompress the gzip data: ") +
                                     (stream.msg != nullptr ? stream.msg : zError(code)));
  }
  out.resize(out.size() - stream.avail_out);
  return out;
}

Status GzipReader::finish() const {
  if (state_->member_ended) return {};
  return fail(Errc::invalid,
              "the gzip data is truncated; copy it again, and send it with curl --data-binary");
}

}  // namespace lockstep::api
