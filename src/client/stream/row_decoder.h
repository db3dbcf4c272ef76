// Turns the rows of a Hrana response into a Spool as they arrive. It builds no JSON tree, and
// decodes base64 in pieces. The result does not depend on how the bytes were split.
#pragma once

#include <bitset>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "client/stream/json.h"
#include "client/stream/spool.h"

namespace lockstep::client {

// The elements that it gets must be rows, which are arrays of Hrana's values.
class RowDecoder {
 public:
  // Both outlive it. The first error goes to `status`, and then no more rows are added. It is
  // Errc::invalid for a malformed row, or an error of Spool::add().
  RowDecoder(Spool& rows, Status& status) : rows_(rows), status_(status) {}

  // These get the events of a JsonSink. The depth of a row is 0, and that of its values is 1.
  void open(Json::Kind kind, std::size_t depth);
  void close(std::size_t depth);
  void key(std::string_view name, std::size_t depth);
  void scalar(Json::Kind kind, std::string_view part, std::size_t depth);

 private:
  enum Member : unsigned char { type, value, base64, other };

  void begin_cell();
  void end_cell();
  bool set_type(Value& cell);
  bool decode_whole_groups();
  void refuse();

  Spool& rows_;
  Status& status_;
  Row row_;                // It keeps its buffers from one row to the next.
  std::size_t cells_ = 0;  // Those of `row_` that are complete.

  // These describe the current cell. The text of its member `value` is in `row_`.
  Member member_ = other;
  std::bitset<other> seen_;
  std::string type_;
  Json::Kind value_kind_ = Json::Kind::null;
  std::string base64_;  // The digits that are not yet in `decoded_`.
  std::string decoded_;
};

}  // namespace lockstep::client
