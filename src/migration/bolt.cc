#include "migration/bolt.h"

#include <algorithm>
#include <optional>

#include "base/codec.h"

namespace lockstep::migration {
namespace {

constexpr std::uint32_t kMagic = 0xED0CDAED;
constexpr std::uint32_t kVersion = 2;
constexpr std::size_t kPageHeaderBytes = 16;
constexpr std::size_t kElementBytes = 16;
constexpr std::size_t kBucketBytes = 16;
constexpr std::size_t kMetaBytes = 64;
constexpr std::size_t kMetaSummedBytes = 56;
constexpr std::uint16_t kBranch = 1;
constexpr std::uint16_t kLeaf = 2;
constexpr std::uint32_t kIsBucket = 1;
// Pages are as long as those of the machine's memory.
constexpr std::uint32_t kPageBytesMin = 1024;
constexpr std::uint32_t kPageBytesMax = 64 << 10;
// Of a sound file: a level has at least two pages for each above it.
constexpr unsigned kDepthMax = 64;

std::unexpected<Error> damaged(const std::string& what) {
  return fail(Errc::corrupt, "raft.db is damaged: " + what);
}

std::uint64_t fnv1a(std::string_view bytes) {
  std::uint64_t hash = 14'695'981'039'346'656'037ULL;
  for (const char c : bytes) hash = (hash ^ static_cast<unsigned char>(c)) * 1'099'511'628'211ULL;
  return hash;
}

struct Meta {
  std::uint32_t page_bytes = 0;
  std::uint64_t root = 0;
  std::uint64_t pages = 0;
  std::uint64_t transaction = 0;
};

// Of page `number`, 0 or 1. Nothing: no valid one stands there. Errc::corrupt: the other one does,
// and what this one had is lost.
Result<std::optional<Meta>> read_meta(env::File& file, std::uint64_t number, std::uint64_t offset) {
  std::string bytes(kPageHeaderBytes + kMetaBytes, '\0');
  TRY_ASSIGN(const std::size_t got, file.read(offset, std::span<char>(bytes)));
  if (got < bytes.size()) return std::nullopt;
  const std::uint64_t stored_number = Decoder(bytes).u64();
  bytes.erase(0, kPageHeaderBytes);
  Decoder in(bytes);
  const std::uint32_t magic = in.u32();
  const std::uint32_t version = in.u32();
  Meta meta;
  meta.page_bytes = in.u32();
  in.u32();
  meta.root = in.u64();
  in.bytes(16);  // the root bucket's sequence, and the list of free pages
  meta.pages = in.u64();
  meta.transaction = in.u64();
  const bool sound = magic == kMagic && version == kVersion &&
                     in.u64() == fnv1a(std::string_view(bytes).substr(0, kMetaSummedBytes)) &&
                     meta.page_bytes >= kPageBytesMin && meta.page_bytes <= kPageBytesMax;
  if (sound && stored_number != number) return damaged("a meta page has the wrong page number");
  return sound ? std::optional(meta) : std::nullopt;
}

// The element's part [place, place + size), counted from its own beginning.
Result<std::string_view> part(std::string_view page, std::size_t element, std::uint64_t place,
                              std::uint64_t size) {
  const std::uint64_t begin = element + place;
  if (begin > page.size() || size > page.size() - begin)
    return damaged("an element lies outside its page");
  return page.substr(begin, size);
}

struct Child {
  std::string_view key;
  std::uint64_t page = 0;
};

Result<Child> child_at(std::string_view page, std::size_t element) {
  Decoder in(page.substr(element, kElementBytes));
  const std::uint32_t place = in.u32();
  const std::uint32_t size = in.u32();
  Child child{.key = {}, .page = in.u64()};
  TRY_ASSIGN(child.key, part(page, element, place, size));
  return child;
}

struct Pair {
  bool is_bucket = false;
  std::string_view key;
  std::string_view value;
};

Result<Pair> pair_at(std::string_view page, std::size_t element) {
  Decoder in(page.substr(element, kElementBytes));
  Pair pair{.is_bucket = (in.u32() & kIsBucket) != 0, .key = {}, .value = {}};
  const std::uint64_t place = in.u32();
  const std::uint64_t key_bytes = in.u32();
  const std::uint64_t value_bytes = in.u32();
  TRY_ASSIGN(pair.key, part(page, element, place, key_bytes));
  TRY_ASSIGN(pair.value, part(page, element, place + key_bytes, value_bytes));
  return pair;
}

// What the elements take up whose descriptions are in `page`, which may be its beginning alone.
// bbolt makes room for so many bytes, and not for a page more.
std::uint64_t bytes_named(std::string_view page) {
  Decoder in(page.substr(8));
  const std::uint32_t flags_and_count = in.u32();
  const bool is_leaf = (flags_and_count & 0xffff) == kLeaf;
  const std::size_t count =
      std::min<std::size_t>(flags_and_count >> 16, page.size() / kElementBytes - 1);
  in.u32();
  std::uint64_t bytes = kPageHeaderBytes;
  for (std::size_t i = 0; i < count; ++i) {
    in.u32();
    const std::uint64_t second = in.u32();
    const std::uint64_t third = in.u32();
    const std::uint64_t fourth = in.u32();
    bytes += kElementBytes + (is_leaf ? third + fourth : second);
  }
  return bytes;
}

struct Bucket {
  std::uint64_t root = 0;
  std::string page{};  // if `root` is 0
};

}  // namespace

// One way through a bucket.
struct BoltFile::Walk {
  std::string_view from;
  std::function<Result<bool>(const Pair&)> see;
  // Each page is met once at most; who comes by more goes in a circle.
  std::uint64_t pages_left = 0;
  std::optional<std::string> last_key{};
};

Result<BoltFile> BoltFile::open(env::File& file) {
  TRY_ASSIGN(std::optional<Meta> newest, read_meta(file, 0, 0));
  // Where the first one is damaged, nobody says how long a page is.
  std::uint32_t least = newest ? newest->page_bytes : kPageBytesMin;
  const std::uint32_t most = newest ? newest->page_bytes : kPageBytesMax;
  for (; least <= most; least *= 2) {
    TRY_ASSIGN(const std::optional<Meta> other, read_meta(file, 1, least));
    if (!other || other->page_bytes != least) continue;
    if (!newest || other->transaction > newest->transaction) newest = other;
    break;
  }
  if (!newest) return damaged("it has no valid header");
  TRY_ASSIGN(const std::uint64_t bytes, file.size());
  return BoltFile(file, newest->page_bytes, std::min(newest->pages, bytes / newest->page_bytes),
                  newest->root);
}

Result<std::string> BoltFile::read_page(std::uint64_t number, std::uint64_t& pages_left) const {
  const auto is_there = [&](std::uint64_t count) {
    return number < pages_ && count <= pages_ - number && count <= pages_left;
  };
  if (!is_there(1))
    return damaged("page " + std::to_string(number) + " is out of range or referenced twice");
  std::string page(page_bytes_, '\0');
  TRY(env::read_exactly(*file_, number * page_bytes_, page));
  Decoder in(page);
  if (in.u64() != number)
    return damaged("page " + std::to_string(number) + " has the wrong page number");
  const std::size_t elements = in.u32() >> 16;
  const std::uint64_t more = in.u32();
  if (!is_there(more + 1)) return damaged("page " + std::to_string(number) + " is truncated");
  pages_left -= more + 1;
  if (more == 0) return page;
  const auto read_up_to = [&](std::uint64_t bytes) -> Status {
    const std::size_t got = page.size();
    if (bytes <= got) return {};
    page.resize(bytes);
    return env::read_exactly(*file_, number * page_bytes_ + got,
                             std::span<char>(page).subspan(got));
  };
  // The file's length is no bound for the memory: one with holes may have any.
  const std::uint64_t whole = (more + 1) * page_bytes_;
  TRY(read_up_to(std::min<std::uint64_t>(whole, kPageHeaderBytes + elements * kElementBytes)));
  if (bytes_named(page) < more * page_bytes_)
    return damaged("page " + std::to_string(number) +
                   " has more overflow pages than its content needs");
  TRY(read_up_to(whole));
  return page;
}

Result<bool> BoltFile::walk(std::uint64_t number, unsigned depth, Walk& under_way) const {
  if (depth == 0) return damaged("its B-tree is too deep");
  TRY_ASSIGN(const std::string page, read_page(number, under_way.pages_left));
  // bbolt takes an emptied page away, unless it is the only one.
  const bool is_empty = Decoder(std::string_view(page).substr(8)).u32() >> 16 == 0;
  if (is_empty && depth < kDepthMax)
    return damaged("page " + std::to_string(number) + " is unexpectedly empty");
  return walk_page(page, depth, under_way);
}

Result<bool> BoltFile::walk_page(std::string_view page, unsigned depth, Walk& under_way) const {
  Decoder in(page);
  in.u64();
  const std::uint32_t flags_and_count = in.u32();
  const auto flags = static_cast<std::uint16_t>(flags_and_count & 0xffff);
  const std::size_t count = flags_and_count >> 16;
  if (kPageHeaderBytes + count * kElementBytes > page.size())
    return damaged("a page's element count exceeds its size");
  if (flags != kBranch && flags != kLeaf) return damaged("a page has an invalid type");
  if (count > 0) {
    in.u32();
    if (flags == kLeaf) in.u32();
    // The first key stands behind the last element.
    if (in.u32() != count * kElementBytes)
      return damaged("a page's element count does not match its content");
  }
  if (flags == kBranch) return walk_branch(page, depth, under_way);
  for (std::size_t i = 0; i < count; ++i) {
    TRY_ASSIGN(const Pair pair, pair_at(page, kPageHeaderBytes + i * kElementBytes));
    if (under_way.last_key && pair.key <= *under_way.last_key)
      return damaged("its keys are out of order");
    under_way.last_key = pair.key;
    if (pair.key < under_way.from) continue;
    TRY_ASSIGN(const bool go_on, under_way.see(pair));
    if (!go_on) return false;
  }
  return true;
}

Result<bool> BoltFile::walk_branch(std::string_view page, unsigned depth, Walk& under_way) const {
  const std::size_t count = Decoder(page.substr(8)).u32() >> 16;
  if (count == 0) return damaged("a branch page has no children");
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t element = kPageHeaderBytes + i * kElementBytes;
    TRY_ASSIGN(const Child child, child_at(page, element));
    if (i + 1 < count) {
      TRY_ASSIGN(const Child next, child_at(page, element + kElementBytes));
      if (next.key <= under_way.from) continue;  // All that it leads to is before.
    }
    TRY_ASSIGN(const bool go_on, walk(child.page, depth - 1, under_way));
    if (!go_on) return false;
  }
  return true;
}

Status BoltFile::each(std::string_view bucket, std::string_view from, const See& see) const {
  std::optional<Bucket> found;
  Walk search{.from = bucket, .see = {}, .pages_left = pages_};
  search.see = [&](const Pair& pair) -> Result<bool> {
    if (pair.key != bucket) return false;
    if (!pair.is_bucket || pair.value.size() < kBucketBytes)
      return damaged("a bucket entry is malformed");
    found = Bucket{.root = Decoder(pair.value).u64()};
    if (found->root == 0) found->page = pair.value.substr(kBucketBytes);
    return false;
  };
  TRY(walk(root_, kDepthMax, search));
  if (!found) return damaged("it has no bucket " + std::string(bucket));
  Walk pairs{.from = from, .see = {}, .pages_left = pages_};
  pairs.see = [&](const Pair& pair) { return see(pair.key, pair.value); };
  if (found->root != 0) {
    TRY(walk(found->root, kDepthMax, pairs));
  } else {
    TRY(walk_page(found->page, 1, pairs));
  }
  return {};
}

}  // namespace lockstep::migration
