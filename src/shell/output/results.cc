#include "shell/output/results.h"

#include <utility>

#include "base/base64.h"
#include "shell/output/cells.h"

namespace lockstep::shell {

Status FirstError::statement(const Json& result) {
  const auto error = result.text_of("error");
  failed = !error.empty();
  if (failed) return fail(Errc::refused, std::string(error));
  ++succeeded;
  return {};
}

Status first_error_in(std::string_view response) {
  FirstError errors;
  ResultsReader reader(errors);
  TRY(reader.put(response));
  return reader.finish();
}

std::string statement_error(const std::string& error) {
  constexpr std::string_view kWrapper = "transaction left open by the request: rolled back (";
  if (!error.starts_with(kWrapper) || !error.ends_with(')')) return error;
  return error.substr(kWrapper.size(), error.size() - kWrapper.size() - 1);
}

ResultsReader::ResultsReader(Results& results, bool blob_array)
    : results_(results),
      blob_array_(blob_array),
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
  if (path.size() == 3 && path[2] == "types") types_ = value;
  if (path.size() != 4 || path[2] != "values") return false;
  if (!std::exchange(begun_, true)) results_.begin_rows(columns_);
  decode_stored_values(value);
  results_.row(value);
  return true;
}

// With the option stored-values, a BLOB or a text that is not UTF-8 is an object with its base64.
void ResultsReader::decode_stored_values(Json& cells) const {
  using enum client::Value::Type;
  for (std::size_t i = 0; i < cells.items.size(); ++i) {
    Json& cell = cells.items[i];
    if (cell.keys.size() != 1) continue;
    if (auto bytes = from_base64(cell.items[0].text))
      cell = cell_of({cell.keys[0] == "text" ? text : blob, *std::move(bytes)},
                     i < types_.items.size() && is_textual(types_.items[i].text),
                     results_.wants_blob_arrays(blob_array_));
  }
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
    return fail(
        Errc::invalid,
        "the response has no \"results\"; check that the address is the HTTP port of a node");
  return {};
}

}  // namespace lockstep::shell
