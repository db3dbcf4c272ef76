// Reads a file past the kernel's cache. Advice to drop the cache is not enough: the kernel keeps
// pages that are mapped, and those that share a large folio with pages outside the range.
#pragma once

#include <cstdint>
#include <expected>
#include <span>

namespace lockstep::host {

// Returns the number of bytes, which is smaller only at the end of the file, or errno. EINVAL means
// that the file cannot be read in this way at present. Pending writes to the range go to the disk
// first.
std::expected<std::size_t, int> read_directly(int descriptor, std::uint64_t offset,
                                              std::span<char> into);

}  // namespace lockstep::host
