#include "storage/log/batch_writer.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"
#include "base/util/hash_stream.h"

namespace lockstep::storage {
namespace {

// Of a long batch, in the system's cache: pages that it uses again cost less than new ones.
constexpr Tunable<std::uint64_t> kCachedBytesMax{"log_page_cache_bytes", 2u << 20};

// The bytes of a body, portion by portion.
class Body {
 public:
  explicit Body(const std::vector<raft::Entry>& entries) : entries_(entries) {}

  // Makes `out` so long with what comes next; behind the end, with zeros.
  void fill(std::string& out, std::size_t size) {
    const std::size_t begin = out.size();
    out.reserve(size);
    for (; next_ < entries_.size(); ++next_, taken_ = 0) {
      const std::string head = encode_entry_head(entries_[next_]);
      const std::string_view payload = entries_[next_].payload.view();
      if (taken_ < head.size()) take(std::string_view(head).substr(taken_), out, size);
      if (taken_ >= head.size()) take(payload.substr(taken_ - head.size()), out, size);
      if (taken_ < head.size() + payload.size()) break;
    }
    checksum_.add(std::string_view(out).substr(begin));
    out.resize(size);
  }
  // Of what was given out.
  [[nodiscard]] std::uint64_t checksum() const { return checksum_.value(); }

 private:
  void take(std::string_view bytes, std::string& out, std::size_t size) {
    bytes = bytes.substr(0, size - out.size());
    out += bytes;
    taken_ += bytes.size();
  }

  HashStream checksum_;
  const std::vector<raft::Entry>& entries_;
  std::size_t next_ = 0;   // entry
  std::size_t taken_ = 0;  // of its bytes
};

}  // namespace

BatchWriter::BatchWriter(ChainLink before, std::uint64_t salt,
                         const std::vector<raft::Entry>& entries, BatchContext context,
                         std::uint64_t portion_bytes)
    : before_(before),
      salt_(salt),
      entries_(entries),
      context_(context),
      portion_bytes_(portion_bytes),
      bytes_(encoded_batch_bytes(entries)) {
  CHECK(portion_bytes > 0 && portion_bytes % kBlockBytes == 0);
}

Status BatchWriter::write(env::File& file, std::uint64_t offset, std::string lead) {
  if (entries_.empty()) return file.write(offset, lead);
  const std::size_t header_at = lead.size();
  const std::size_t first_bytes = header_at + std::min(bytes_, portion_bytes_);
  Body body(entries_);
  std::string first = std::move(lead);
  first.reserve(first_bytes);
  first.resize(header_at + kBatchHeaderBytes);
  body.fill(first, first_bytes);
  std::string portion;
  Status written;
  for (std::uint64_t at = portion_bytes_; at < bytes_; at += portion_bytes_) {
    portion.clear();
    body.fill(portion, std::min(bytes_ - at, portion_bytes_));
    if (written) written = file.write(offset + header_at + at, portion);
    if (at % kCachedBytesMax() < portion_bytes_) file.leave_to_disk(offset + header_at, at);
  }
  const std::string header =
      encode_batch_header(before_, salt_, entries_, context_, body.checksum());
  first.replace(header_at, kBatchHeaderBytes, header);
  TRY_ASSIGN(header_, decode_batch_header(header));
  return written ? file.write(offset, first) : written;
}

const BatchHeader& BatchWriter::header() const {
  CHECK(header_.count > 0);
  return header_;
}

}  // namespace lockstep::storage
