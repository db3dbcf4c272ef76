// ResultsWriter: what statements answered, as the elements of a response's "results", byte for byte
// as rqlite prints them. Results may come in parts, and leave in parts: neither all rows nor a
// whole row need ever be in memory as text.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/json/json_response.h"
#include "api/json/json_value.h"
#include "base/result.h"
#include "sql/result.h"

namespace lockstep::api {

// Rows under way, and what all of them share.
struct OpenTable {
  struct Classes {
    ColumnClass first;   // for the first row, where types come from
    ColumnClass others;  // for the other rows
  };
  std::size_t width = 0;
  std::vector<Classes> classes;                // of the columns
  std::map<std::string, std::size_t> by_name;  // if associative: columns sorted bytewise; of
                                               // those with one name the last
  bool has_rows = false;
};

class ResultsWriter {
 public:
  // Takes what is written so far, and leaves `out` empty, or does neither. A failure ends the
  // writing.
  using Drain = std::function<Status(std::string& out)>;

  // Appends to `out`, which outlives it. Where there is a `drain`, it is called when that is longer
  // than `piece_bytes`.
  ResultsWriter(std::string& out, const RenderOptions& options, std::size_t piece_bytes = 0,
                Drain drain = nullptr)
      : out_(out), options_(options), piece_bytes_(piece_bytes), drain_(std::move(drain)) {}

  // Of the last result, if it `goes_on`, the next part has more rows (or says what came in
  // between). A result without a time of its own is said to have taken `time`. Errc::invalid: a
  // value has no form in JSON, nor has the response. Errc::unknown: a result turned out to be an
  // error when drain had taken some of its rows. Others: drain's.
  Status append(const sql::CommandResult& part, Duration time, bool goes_on);

 private:
  // The name of a member as it is written, `,"name":`, put together by the compiler.
  class Member {
   public:
    consteval Member(const char* name) {  // NOLINT: it stands for its name
      for (const std::string_view part : {",\"", name, "\":"})
        for (const char c : part) text_.at(size_++) = c;
    }
    [[nodiscard]] std::string_view text(bool with_comma) const {
      return std::string_view(text_.data(), size_).substr(with_comma ? 0 : 1);
    }

   private:
    std::array<char, 24> text_{};
    std::size_t size_ = 0;
  };

  Status append_one(const sql::StatementResult& result, Duration time, bool goes_on);
  Status append_table(const sql::Rows& rows, Duration time, bool goes_on);
  Status begin_table(const sql::Rows& rows);
  template <class Text>
  Status append_strings(Member name, Text text);
  [[nodiscard]] std::string shown_name(const sql::Rows& rows, std::size_t column) const;
  [[nodiscard]] std::string_view shown_type(const sql::Rows& rows, std::size_t column) const;
  Status append_types_by_name(const sql::Rows& rows);
  Status append_rows(const sql::Rows& rows);
  Status append_row(const sql::Rows& rows, std::size_t first_cell);
  Status append_value(const sql::Cell& cell, ColumnClass column);
  Status append_stored_value(const sql::Cell& cell);
  // A name, a type or an error, which may be as long as any value.
  Status append_text(std::string_view text);
  Status append_long(std::string_view bytes, ValueForm form);
  void end_table(Duration time);
  void append_counters(const sql::Counters& counters, Duration time);
  Status append_error(const sql::SqlError& error);
  // What was written of the result under way is taken back; an error stands in its place.
  Status fail_table(const sql::SqlError& error, bool goes_on);
  Status drain_if_long() { return drain_ && out_.size() > piece_bytes_ ? drain() : Status(); }
  Status drain();
  std::string& member(Member name);
  void append_time(Duration time);

  std::string& out_;
  const RenderOptions options_;
  const std::size_t piece_bytes_;
  Drain drain_;
  bool first_ = true;                 // no result yet
  bool first_member_ = true;          // of the object under way
  std::optional<std::size_t> begin_;  // of the result under way, in out_; nothing: drained
  std::optional<OpenTable> table_;    // of the result that goes on
  bool failed_ = false;               // that one is an error; its further rows are nothing
};

}  // namespace lockstep::api
