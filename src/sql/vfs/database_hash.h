// The hash of a database: a sum over its pages (sql/checksum/page_term.h), kept up to date by what
// a transaction writes, so that it costs what was changed. It is the same on every replica at the
// same applied index, whatever the replica went through: how entries were put into transactions,
// restarts, checkpoints, an image. So replicas are compared by it while they run
// (node/health/comparison.h).
//
// Unused pages add nothing: what a statement that was rolled back wrote there may stay, or not.
// Which they are is read from SQLite's list of them (its trunks, each naming up to 1,022 others),
// of which a transaction changes little.
//
// What a page adds is known once the page was in the write-ahead file in this life. Of others it is
// calculated from the main file when they are about to change; no checkpoint writes there before.
//
// Holder of the writer's gate, and before the first turn.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/disk.h"
#include "sql/checksum/wal_format.h"

namespace lockstep::sql {

class DatabaseFiles;

class DatabaseHash {
 public:
  explicit DatabaseHash(DatabaseFiles& files) : files_(files) {}

  // What read_wal() found; before begin(). Without frames the main file has so many pages.
  void found(const WalContents& contents, std::uint32_t main_pages);
  // From here on it follows the database, whose sum is `sum`. nullopt: not known; it is counted,
  // which reads every page. Errc::corrupt: a page is not what was written there.
  Status begin(std::optional<std::uint64_t> sum);
  // SQLite has written this to the write-ahead file.
  void written(std::uint64_t offset, std::string_view bytes);
  // Takes in what has been committed since the last time. Any failure is final.
  Status commit();

  [[nodiscard]] std::uint64_t sum() const { return sum_; }
  // Size of the database that the sum is of.
  [[nodiscard]] std::uint32_t pages() const { return pages_; }
  // The sum as counted from all pages: what sum() must be. Failures as begin().
  Result<std::uint64_t> count();

 private:
  struct Frame {
    std::uint32_t page = 0;
    std::uint64_t term = 0;
  };
  // A page that a commit changes, and its newest frame.
  struct Change {
    std::uint32_t page = 0;
    std::uint64_t frame = 0;
    std::uint64_t term = 0;
  };
  // By page.
  using Changes = std::vector<Change>;
  // A page of the list of unused ones.
  struct Trunk {
    std::uint32_t next = 0;
    std::vector<std::uint32_t> leaves;
  };
  // The list: its first trunk, and how many pages are unused.
  struct List {
    std::uint32_t first = 0;
    std::uint32_t count = 0;
    friend bool operator==(const List&, const List&) = default;
  };
  using Trunks = std::map<std::uint32_t, Trunk>;
  using Pages = std::vector<std::uint32_t>;
  // The frame that a page is to be read from, 0: the main file; nullopt: it is known already.
  using FrameOf = std::function<std::optional<std::uint64_t>(std::uint32_t page)>;

  void resize(std::uint32_t pages);
  Frame& frame_at(std::uint64_t number);
  Changes take_frames(std::uint64_t frames);
  static const Change* find(const Changes& changes, std::uint32_t page);
  Status follow_list(const Changes& changes);
  static void differences(std::uint32_t page, const Trunk& trunk, const Trunks& others, Pages& out);
  Status set_unused(std::uint32_t page, bool unused, const Changes& changes);
  Result<Trunks> read_list(const FrameOf& frame_of);
  Result<Trunk> read_trunk(std::uint32_t page, std::uint64_t frame);
  Result<std::uint64_t> term_of(std::uint32_t page);
  Result<std::string> read_page(std::uint32_t page, std::uint64_t frame);

  DatabaseFiles& files_;
  std::unique_ptr<env::File> main_;
  std::unique_ptr<env::File> wal_;
  bool follows_ = false;  // begin() was called
  std::uint64_t sum_ = 0;
  std::uint32_t pages_ = 0;                        // of the database
  std::uint64_t committed_ = 0;                    // frames that are taken in
  std::vector<Frame> frames_;                      // beyond them, as SQLite has written them so far
  std::vector<std::uint64_t> terms_;               // by page; 0: not known
  List list_;                                      // of page 1 as it was written last
  std::map<std::uint32_t, std::uint64_t> in_wal_;  // newest frames that found() told of
  List followed_;                                  // that unused_ and trunks_ follow from
  Trunks trunks_;
  std::vector<bool> unused_;  // by page
};

}  // namespace lockstep::sql
