#include "sql/space_errors.h"

#include <fmt/format.h>

#include "wire/page_diff.h"

namespace lockstep::sql {
namespace {

constexpr std::string_view kFreeSpaceAdvice = "Delete rows in small batches, or grow the disks";

}  // namespace

std::string disk_size_text(std::uint64_t bytes) {
  const auto rounded = [bytes](unsigned shift) { return (bytes + (1ULL << shift) - 1) >> shift; };
  if (rounded(10) < 10'240) return fmt::format("{} KiB", rounded(10));
  if (rounded(20) < 10'240) return fmt::format("{} MiB", rounded(20));
  return fmt::format("{} GiB", rounded(30));
}

std::string database_cannot_grow() {
  return fmt::format("{}: the write would make the database larger than the nodes' disks allow. {}",
                     kFullPrefix, kFreeSpaceAdvice);
}

std::string outcome_cannot_be_stored() {
  return fmt::format(
      "{}: the database is as large as the nodes' disks allow, and has no room to remember the "
      "outcome of this write. {}",
      kFullPrefix, kFreeSpaceAdvice);
}

std::string read_lacks_temporary_space() {
  return fmt::format(
      "{}: the temporary files of this read are too large or too many for this node. Sort or copy "
      "fewer rows, add an index, or free some disk space",
      kFullPrefix);
}

std::string write_lacks_temporary_space() {
  return "no space left on the leader's disk for the temporary files of this write. Split the "
         "write or grow the disks; VACUUM needs free space of five times the data";
}

std::string write_exceeds_free_space(std::uint64_t pages_max) {
  return fmt::format(
      "{}: the write changes more than {}, which is the limit for the nodes' free disk space. "
      "Split the write or grow the disks. Before DROP TABLE, delete its rows in batches; VACUUM "
      "needs free space of five times the data",
      kFullPrefix, disk_size_text(pages_max * wire::kPageSize));
}

std::string load_exceeds_free_space(std::uint64_t bytes, std::uint64_t pages_max) {
  return fmt::format(
      "{}: a load needs free disk space of {} times its size. This one has at least {}, so it "
      "needs {} beside the upload, and the nodes have {} left, including their reserve. Grow the "
      "disks, or start a new cluster with `lockstep import`, which needs space for one copy",
      kFullPrefix, kCopiesOfLoad, disk_size_text(bytes), disk_size_text(kCopiesOfPage * bytes),
      disk_size_text(kCopiesOfPage * pages_max * wire::kPageSize));
}

std::string restore_exceeds_free_space(std::optional<std::uint64_t> bytes,
                                       std::optional<std::uint64_t> free_bytes, bool is_archive) {
  return fmt::format(
      "{}: the restore needs free disk space of {} times the database{}{}. Grow the disks, or "
      "write the database to a file with `lockstep restore {} OUTPUT` and give that to `lockstep "
      "import`, which needs space for one copy. See \"Recover onto small disks\" in the manual",
      kFullPrefix, kCopiesOfRestore,
      bytes ? fmt::format(", which is {}", disk_size_text(kCopiesOfRestore * *bytes)) : "",
      free_bytes ? fmt::format(", and the smallest disk had {}", disk_size_text(*free_bytes)) : "",
      is_archive ? "--archive FILE --latest" : "--backup FILE");
}

}  // namespace lockstep::sql
