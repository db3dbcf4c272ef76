#include "sql/sandbox/fts5_highlight.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <cstring>
#include <string>

#include "sql/sandbox/bounded.h"

namespace lockstep::sql {
namespace {

using Api = Fts5ExtensionApi;

// What SQLite's own copies in so much is soon done.
constexpr std::uint64_t kCopiedBytesMax = 1 << 24;

// Tokens [first, last] of a column that what was searched for covers without a gap.
struct Range {
  int first = -1;  // -1: there is no further one
  int last = -1;
};

// The ranges of one column, in order.
class Ranges {
 public:
  Ranges(const Api* api, Fts5Context* table, int column, int places)
      : api_(api), table_(table), column_(column), places_(places) {}

  int next(Range& out) {
    out = {};
    for (; place_ < places_; ++place_) {
      int phrase = 0;
      int column = 0;
      int first = 0;
      if (const int code = api_->xInst(table_, place_, &phrase, &column, &first); code != SQLITE_OK)
        return code;
      if (column != column_) continue;
      const int last = first - 1 + api_->xPhraseSize(table_, phrase);
      if (out.first < 0)
        out = {.first = first, .last = last};
      else if (first <= out.last)
        out.last = std::max(out.last, last);
      else
        break;
    }
    return SQLITE_OK;
  }

 private:
  const Api* api_;
  Fts5Context* table_;
  int column_;
  int places_;
  int place_ = 0;
};

// Copies a text, with marks around the ranges.
class Marker {
 public:
  Marker(std::string_view text, const char* open, const char* close, std::size_t bytes_max,
         Ranges ranges)
      : text_(text), open_(open), close_(close), bytes_max_(bytes_max), ranges_(ranges) {}

  int begin() { return ranges_.next(range_); }

  static int on_token(void* self, int flags, const char*, int, int begin, int end) {
    if ((flags & FTS5_TOKEN_COLOCATED) != 0) return SQLITE_OK;
    return static_cast<Marker*>(self)->token(static_cast<std::size_t>(begin),
                                             static_cast<std::size_t>(end));
  }

  std::string& finish() {
    if (is_open_) out_ += close_;
    copy_to(text_.size());
    return out_;
  }

 private:
  int token(std::size_t begin, std::size_t end) {
    const int number = number_++;
    if (is_open_ && (number <= range_.first || range_.first < 0) && begin > copied_) {
      out_ += close_;
      is_open_ = false;
    }
    if (number == range_.first && !is_open_) {
      copy_to(begin);
      out_ += open_;
      is_open_ = true;
    }
    if (number == range_.last) {
      copy_to(end);
      if (const int code = ranges_.next(range_); code != SQLITE_OK) return code;
    }
    return out_.size() > bytes_max_ ? SQLITE_TOOBIG : SQLITE_OK;
  }

  // As a C string: a NUL hides what stands behind it up to there.
  void copy_to(std::size_t end) {
    if (end < copied_) return;
    const std::string_view piece = text_.substr(copied_, end - copied_);
    out_ += piece.substr(0, piece.find('\0'));
    copied_ = end;
  }

  const std::string_view text_;
  const std::string_view open_;
  const std::string_view close_;
  const std::size_t bytes_max_;
  Ranges ranges_;
  Range range_;
  std::string out_;
  std::size_t copied_ = 0;
  int number_ = 0;
  bool is_open_ = false;
};

std::uint64_t text_bytes_of(sqlite3_value* value) {
  return static_cast<std::uint64_t>(sqlite3_value_bytes(value));
}

// Before it tells any place where something was found, SQLite puts all in order, and looks at each
// phrase for each of them. False: the statement is to end, and the context says so.
bool may_list_places(const Api* api, Fts5Context* table, sqlite3_context* context) {
  constexpr std::uint64_t kBytesOfALook = 4;
  const int phrases = api->xPhraseCount(table);
  std::uint64_t work = 0;
  for (int phrase = 0; phrase < phrases && work <= kCallBytesMax; ++phrase) {
    Fts5PhraseIter places;
    int column = -1;
    int offset = 0;
    // SQLite's own function will meet that, too.
    if (api->xPhraseFirst(table, phrase, &places, &column, &offset) != SQLITE_OK) break;
    for (; column >= 0; api->xPhraseNext(table, &places, &column, &offset))
      work += kBytesOfALook * static_cast<std::uint64_t>(phrases);
  }
  if (work <= kCallBytesMax) return charge(context, work);
  sqlite3_result_error(context, "too many words were found too often in one row", -1);
  return false;
}

void bm25(const Api* api, Fts5Context* table, sqlite3_context* context, int count,
          sqlite3_value** arguments) {
  if (may_list_places(api, table, context))
    lockstep_sqlite3_own_functions.fts5_bm25(api, table, context, count, arguments);
}

void highlight(const Api* api, Fts5Context* table, sqlite3_context* context, int count,
               sqlite3_value** arguments) {
  const auto stock = lockstep_sqlite3_own_functions.fts5_highlight;
  if (count != 3) return stock(api, table, context, count, arguments);
  if (!may_list_places(api, table, context)) return;
  const int column = sqlite3_value_int(arguments[0]);
  const char* text = nullptr;
  int bytes = 0;
  int places = 0;
  if (api->xColumnText(table, column, &text, &bytes) != SQLITE_OK || text == nullptr ||
      api->xInstCount(table, &places) != SQLITE_OK)
    return stock(api, table, context, count, arguments);
  const std::uint64_t marks = text_bytes_of(arguments[1]) + text_bytes_of(arguments[2]);
  const std::uint64_t longest =
      static_cast<std::uint64_t>(bytes) + static_cast<std::uint64_t>(places) * marks;
  const std::uint64_t written = std::min<std::uint64_t>(longest, 1 << 30);
  if (!charge(context, written)) return;
  if (3 * (static_cast<std::uint64_t>(places) + 1) * written <= kCopiedBytesMax)
    return stock(api, table, context, count, arguments);
  const auto* const open = reinterpret_cast<const char*>(sqlite3_value_text(arguments[1]));
  const auto* const close = reinterpret_cast<const char*>(sqlite3_value_text(arguments[2]));
  const int bytes_max = sqlite3_limit(sqlite3_context_db_handle(context), SQLITE_LIMIT_LENGTH, -1);
  Marker marker({text, static_cast<std::size_t>(bytes)}, open == nullptr ? "" : open,
                close == nullptr ? "" : close, static_cast<std::size_t>(bytes_max),
                Ranges(api, table, column, places));
  int code = marker.begin();
  if (code == SQLITE_OK) code = api->xTokenize(table, text, bytes, &marker, &Marker::on_token);
  if (code != SQLITE_OK) return sqlite3_result_error_code(context, code);
  const std::string& out = marker.finish();
  sqlite3_result_text64(context, out.data(), out.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
}

void snippet(const Api* api, Fts5Context* table, sqlite3_context* context, int count,
             sqlite3_value** arguments) {
  if (!may_list_places(api, table, context)) return;
  int places = 0;
  if (count == 5 && api->xInstCount(table, &places) == SQLITE_OK) {
    // More than this is far too much.
    const auto found = static_cast<std::uint64_t>(std::min(places, 1 << 20));
    const std::uint64_t tokens =
        std::min(found, static_cast<std::uint64_t>(std::max(0, sqlite3_value_int(arguments[4]))));
    std::uint64_t longest = tokens * (text_bytes_of(arguments[1]) + text_bytes_of(arguments[2]));
    for (int i = 0; i < api->xColumnCount(table); ++i) {
      int bytes = 0;
      const char* text = nullptr;
      if (api->xColumnText(table, i, &text, &bytes) == SQLITE_OK)
        longest += static_cast<std::uint64_t>(bytes);
    }
    // Each place against each, twice; and each mark copied with all before it.
    const std::uint64_t work =
        2 * found * found + 3 * (tokens + 1) * std::min(longest, std::uint64_t{1} << 31) / 16;
    if (work > kCallBytesMax)
      return sqlite3_result_error(context, "snippet() of a text in which too much was found", -1);
    if (!charge(context, work)) return;
  }
  lockstep_sqlite3_own_functions.fts5_snippet(api, table, context, count, arguments);
}

}  // namespace

int install_highlight(sqlite3* db) {
  sqlite3_stmt* statement = nullptr;
  fts5_api* api = nullptr;
  int code = sqlite3_prepare_v2(db, "SELECT fts5(?1)", -1, &statement, nullptr);
  if (code == SQLITE_OK) {
    sqlite3_bind_pointer(statement, 1, static_cast<void*>(&api), "fts5_api_ptr", nullptr);
    sqlite3_step(statement);
  }
  sqlite3_finalize(statement);
  if (api == nullptr) return code == SQLITE_OK ? SQLITE_ERROR : code;
  code = api->xCreateFunction(api, "highlight", nullptr, &highlight, nullptr);
  if (code == SQLITE_OK) code = api->xCreateFunction(api, "snippet", nullptr, &snippet, nullptr);
  if (code == SQLITE_OK) code = api->xCreateFunction(api, "bm25", nullptr, &bm25, nullptr);
  return code;
}

}  // namespace lockstep::sql
