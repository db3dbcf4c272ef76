#include "sql/restore/uploads.h"

#include <utility>

#include "base/hash.h"
#include "base/instruments.h"
#include "sql/load_errors.h"
#include "sql/space_errors.h"

namespace lockstep::sql {
namespace {

constexpr Tunable<std::size_t> kUploadMemoryPages{"upload_memory_pages", 256};

}  // namespace

Result<CommandResult> Uploads::add(const wire::StagedPiece& piece, const wire::Room& room) {
  auto found = uploads_.find(piece.load);
  if (found == uploads_.end() && piece.offset == 0) {
    if (uploads_.size() == kUploadsMax) return load_error(kTooManyUploads);
    Upload upload{.file = std::make_unique<ScratchFile>(files_, kUploadMemoryPages())};
    found = uploads_.emplace(piece.load, std::move(upload)).first;
  }
  if (found == uploads_.end() || piece.offset > found->second.bytes)
    return load_error(kPieceMissing);
  Upload& upload = found->second;
  upload.age = 0;
  if (piece.offset < upload.bytes) return CommandResult{};
  std::string unpacked;
  const auto bytes = wire::unpack(piece, unpacked);
  if (!bytes) return whole_error(std::string(kFileRefused) + bytes.error().text);
  // Loading the file will write all its pages.
  const bool fits = room.writes_max == 0 || piece.offset / kPageBytes < room.writes_max;
  if (Status written = fits ? upload.file->write(piece.offset, *bytes) : fail(Errc::no_space, "");
      !written) {
    uploads_.erase(found);
    if (written.error().code != Errc::no_space) return std::unexpected(std::move(written).error());
    return whole_error(
        load_exceeds_free_space(piece.offset + bytes->size(), fits ? 0 : room.writes_max));
  }
  upload.bytes += bytes->size();
  upload.hash = hash64(*bytes, upload.hash);
  return CommandResult{};
}

void Uploads::drop(std::string_view name) {
  if (const auto found = uploads_.find(name); found != uploads_.end()) uploads_.erase(found);
}

bool Uploads::age() {
  for (auto& [name, upload] : uploads_) ++upload.age;
  std::erase_if(uploads_, [](const auto& each) { return each.second.age >= kAgeMax; });
  return !uploads_.empty();
}

std::unique_ptr<env::File> Uploads::take(const wire::StagedFile& file) {
  const auto found = uploads_.find(file.load);
  if (found == uploads_.end()) return nullptr;
  Upload upload = std::move(uploads_.extract(found).mapped());
  if (upload.bytes != file.bytes || upload.hash != file.hash) return nullptr;
  return std::move(upload.file);
}

}  // namespace lockstep::sql
