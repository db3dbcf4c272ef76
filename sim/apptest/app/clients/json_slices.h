// Finds values in JSON text without parsing it, so a number keeps its digits and a long document
// costs only as much as lies before the value. A slice begins at its value and runs to the end of
// the document. It is empty if there is no such value. Any text is accepted.
#pragma once

#include <cstddef>
#include <string_view>

namespace lockstep::sim {

// Walks through the elements of an array, or the names and values of an object in turn.
class JsonItems {
 public:
  explicit JsonItems(std::string_view container);
  // For a document with one value on each line.
  static JsonItems of_lines(std::string_view lines);
  // Returns an empty slice at the end.
  std::string_view next();

 private:
  std::string_view rest_;
  bool is_at_item_ = false;
};

// The text of the value at which the slice begins.
std::string_view json_value(std::string_view slice);
std::string_view json_member(std::string_view object, std::string_view name);
std::string_view json_element(std::string_view array, std::size_t index);

}  // namespace lockstep::sim
