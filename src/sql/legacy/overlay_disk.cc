#include "sql/legacy/overlay_disk.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace lockstep::sql {
namespace {

constexpr std::uint64_t kCopyBlockBytes = 4096;
constexpr std::string_view kCopyName = "tmp.overlay";

std::unexpected<Error> no_such_file(std::string_view name) {
  return fail(Errc::not_found, std::string(name) + ": no such file");
}

}  // namespace

// A block is read from `copy_` once it has been written, and from `original_` before that.
class OverlayDisk::Content {
 public:
  // `original` is empty for a file that the directory does not have.
  Content(env::Disk& base, std::string original) : base_(base), name_(std::move(original)) {}

  Status open() {
    if (original_ != nullptr || name_.empty()) return {};
    TRY_ASSIGN(auto file, base_.open(name_, env::OpenMode::existing));
    TRY_ASSIGN(size_, file->size());
    original_bytes_ = size_;
    original_ = std::move(file);
    return {};
  }

  [[nodiscard]] std::uint64_t size() const { return size_; }

  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) {
    into = into.first(std::min<std::uint64_t>(into.size(), size_ - std::min(size_, offset)));
    for (std::size_t done = 0; done < into.size();) {
      const std::uint64_t at = offset + done;
      const auto part = into.subspan(
          done,
          std::min<std::uint64_t>(into.size() - done, kCopyBlockBytes - at % kCopyBlockBytes));
      TRY(read_in_block(at, part));
      done += part.size();
    }
    return into.size();
  }

  Status write(std::uint64_t offset, std::string_view bytes) {
    if (bytes.empty()) return {};
    const std::uint64_t first = offset / kCopyBlockBytes;
    const std::uint64_t last = (offset + bytes.size() - 1) / kCopyBlockBytes;
    TRY(copy_block(first));
    TRY(copy_block(last));
    TRY(copy_->write(offset, bytes));
    for (std::uint64_t block = first; block < last; ++block) is_copied_[block] = true;
    size_ = std::max(size_, offset + bytes.size());
    return {};
  }

  Status truncate(std::uint64_t size) {
    if (size < size_ && copy_ != nullptr) TRY(copy_->truncate(size));
    original_bytes_ = std::min(original_bytes_, size);
    size_ = size;
    return {};
  }

 private:
  [[nodiscard]] bool is_copied(std::uint64_t block) const {
    return block < is_copied_.size() && is_copied_[block];
  }

  Status read_in_block(std::uint64_t at, std::span<char> into) {
    std::ranges::fill(into, '\0');
    if (is_copied(at / kCopyBlockBytes)) {
      TRY(copy_->read(at, into));
    } else if (at < original_bytes_) {
      const std::uint64_t bytes = std::min<std::uint64_t>(into.size(), original_bytes_ - at);
      TRY(env::read_exactly(*original_, at, into.first(bytes)));
    }
    return {};
  }

  Status copy_block(std::uint64_t block) {
    if (is_copied(block)) return {};
    if (copy_ == nullptr) {
      TRY_ASSIGN(auto file, base_.open(kCopyName, env::OpenMode::create));
      TRY(base_.remove(kCopyName));
      TRY(file->truncate(0));
      copy_ = std::move(file);
    }
    if (const std::uint64_t at = block * kCopyBlockBytes; at < original_bytes_) {
      std::string bytes(kCopyBlockBytes, '\0');
      TRY(read_in_block(at, bytes));
      TRY(copy_->write(at, bytes));
    }
    if (block >= is_copied_.size()) is_copied_.resize(block + 1);
    is_copied_[block] = true;
    return {};
  }

  env::Disk& base_;
  const std::string name_;
  std::unique_ptr<env::File> original_;
  std::uint64_t original_bytes_ = 0;  // The part of it that no truncation has cut off.
  std::unique_ptr<env::File> copy_;   // Sparse, with the same offsets.
  std::vector<bool> is_copied_;       // By block.
  std::uint64_t size_ = 0;
};

class OverlayDisk::Handle final : public env::File {
 public:
  explicit Handle(std::shared_ptr<Content> content) : content_(std::move(content)) {}

  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
    return content_->read(offset, into);
  }
  Status write(std::uint64_t offset, std::string_view bytes) override {
    return content_->write(offset, bytes);
  }
  Status sync() override { return {}; }
  Status truncate(std::uint64_t size) override { return content_->truncate(size); }
  Result<std::uint64_t> size() override { return content_->size(); }

 private:
  const std::shared_ptr<Content> content_;
};

Result<std::unique_ptr<OverlayDisk>> OverlayDisk::over(env::Disk& base) {
  std::unique_ptr<OverlayDisk> view(new OverlayDisk(base));
  TRY_ASSIGN(const auto names, base.list());
  for (const std::string& name : names)
    if (name != kCopyName) view->files_.emplace(name, std::make_shared<Content>(base, name));
  return view;
}

Result<std::unique_ptr<env::File>> OverlayDisk::open(std::string_view name, env::OpenMode mode) {
  auto found = files_.find(name);
  if (found == files_.end()) {
    if (mode == env::OpenMode::existing) return no_such_file(name);
    found = files_.emplace(name, std::make_shared<Content>(base_, "")).first;
  }
  TRY(found->second->open());
  return std::make_unique<Handle>(found->second);
}

Status OverlayDisk::remove(std::string_view name) {
  if (files_.erase(std::string(name)) == 0) return no_such_file(name);
  return {};
}

Status OverlayDisk::rename(std::string_view from, std::string_view to) {
  auto file = files_.extract(std::string(from));
  if (file.empty()) return no_such_file(from);
  files_.insert_or_assign(std::string(to), std::move(file.mapped()));
  return {};
}

Result<std::vector<std::string>> OverlayDisk::list() {
  std::vector<std::string> names;
  names.reserve(files_.size());
  for (const auto& [name, content] : files_) names.push_back(name);
  return names;
}

}  // namespace lockstep::sql
