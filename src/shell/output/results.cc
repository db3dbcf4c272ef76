#include "shell/output/results.h"

#include <utility>

namespace lockstep::shell {

ResultsReader::ResultsReader(Results& results)
    : results_(results),
      reader_([this](const JsonReader::Place& place, Json& value) { return take(place, value); }) {}

// {"results":[{"columns":[...],"types":[...],"values":[[...],...]},...]}: columns come before
// values.
bool ResultsReader::take(const JsonReader::Place& place, Json& value) {
  const auto& path = place.path;
  if (path.front() != "results" || path.size() < 2 || !status_) return false;
  if (path.size() == 2) {
    if (columns_.kind == Json::Kind::array && !begun_) results_.begin_rows(columns_);
    status_ = results_.statement(value);
    columns_ = {};
    begun_ = false;
    return true;
  }
  if (path.size() == 3 && path[2] == "columns") {
    columns_ = value;
    return false;
  }
  if (path.size() != 4 || path[2] != "values") return false;
  if (!std::exchange(begun_, true)) results_.begin_rows(columns_);
  results_.row(value);
  return true;
}

Status ResultsReader::put(std::string_view bytes) {
  TRY(reader_.put(bytes));
  return status_;
}

Status ResultsReader::finish() {
  TRY_ASSIGN(const Json answer, reader_.finish());
  TRY(status_);
  if (const auto error = answer.text_of("error"); !error.empty())
    return fail(Errc::refused, std::string(error));
  if (answer.find("results") == nullptr)
    return fail(Errc::invalid, "the answer has no results: is this a node?");
  return {};
}

}  // namespace lockstep::shell
