#include "sql/vfs/overlay_file.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sql {
namespace {

constexpr std::uint64_t kBlockBytes = 4096;

class Overlay final : public env::File {
 public:
  Overlay(env::File& under, std::unique_ptr<env::File> own) : under_(under), own_(std::move(own)) {}

  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
    const std::uint64_t end = offset + into.size();
    for (std::uint64_t at = offset; at < end;) {
      const bool own = is_own(at);
      std::uint64_t stop = at / kBlockBytes * kBlockBytes + kBlockBytes;
      while (stop < end && is_own(stop) == own) stop += kBlockBytes;
      stop = std::min(stop, end);
      const std::span<char> part = into.subspan(at - offset, stop - at);
      const std::uint64_t shown = own ? part.size() : std::clamp(cut_at_, at, stop) - at;
      TRY_ASSIGN(const std::size_t got, (own ? *own_ : under_).read(at, part.first(shown)));
      std::ranges::fill(part.subspan(got), '\0');
      at = stop;
    }
    return into.size();
  }

  Status write(std::uint64_t offset, std::string_view bytes) override {
    if (own_ == nullptr) return fail(Errc::no_space, "no disk space for a temporary file");
    const std::uint64_t end = offset + bytes.size();
    for (const std::uint64_t edge : {offset, end})
      if (edge % kBlockBytes != 0) TRY(take_block(edge));
    TRY(own_->write(offset, bytes));
    mark(offset, end);
    return {};
  }

  Status truncate(std::uint64_t size) override {
    if (own_ != nullptr) TRY(own_->truncate(size));
    cut_at_ = std::min(cut_at_, size);
    return {};
  }

  Result<std::uint64_t> size() override {
    TRY_ASSIGN(const std::uint64_t under, under_.size());
    TRY_ASSIGN(const std::uint64_t own, own_ == nullptr ? Result<std::uint64_t>(0) : own_->size());
    return std::max(own, std::min(under, cut_at_));
  }

  void discard(std::uint64_t offset, std::uint64_t bytes) override {
    if (own_ != nullptr) own_->discard(offset, bytes);
  }

  Status sync() override { return fail(Errc::invalid, "an overlay is never durable"); }

 private:
  [[nodiscard]] bool is_own(std::uint64_t offset) const {
    return offset / kBlockBytes < is_own_.size() && is_own_[offset / kBlockBytes];
  }

  void mark(std::uint64_t offset, std::uint64_t end) {
    const std::uint64_t blocks = (end + kBlockBytes - 1) / kBlockBytes;
    if (is_own_.size() < blocks) is_own_.resize(blocks);
    for (std::uint64_t block = offset / kBlockBytes; block < blocks; ++block) is_own_[block] = true;
  }

  // Before a part of it is written.
  Status take_block(std::uint64_t within) {
    if (is_own(within)) return {};
    const std::uint64_t begin = within / kBlockBytes * kBlockBytes;
    std::string block(kBlockBytes, '\0');
    TRY(read(begin, block));
    return write(begin, block);
  }

  env::File& under_;
  const std::unique_ptr<env::File> own_;
  std::vector<bool> is_own_;  // by block
  // From here on nothing of `under_` shows.
  std::uint64_t cut_at_ = std::numeric_limits<std::uint64_t>::max();
};

}  // namespace

std::unique_ptr<env::File> overlay(env::File& under, std::unique_ptr<env::File> own) {
  return std::make_unique<Overlay>(under, std::move(own));
}

}  // namespace lockstep::sql
