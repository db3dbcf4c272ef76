#include "api/text/gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include <array>

#include "base/check.h"
#include "base/no_memory.h"

namespace lockstep::api {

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
  int code = Z_OK;
  do {
    code = deflateInit2(&state_->stream, Z_BEST_SPEED, Z_DEFLATED, kWindowBits + kGzip,
                        kMemoryLevel, Z_DEFAULT_STRATEGY);
  } while (code == Z_MEM_ERROR && wait_for_memory());
  if (code == Z_MEM_ERROR) throw std::bad_alloc();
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

}  // namespace lockstep::api
