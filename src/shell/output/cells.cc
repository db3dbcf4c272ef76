#include "shell/output/cells.h"

#include <string>
#include <utility>

#include "base/base64.h"
#include "base/utf8.h"
#include "shell/util/text.h"

namespace lockstep::shell {

bool is_textual(std::string_view type) {
  for (const std::string_view prefix :
       {"varchar", "varying character", "nchar", "native character", "nvarchar", "clob"})
    if (same_word(type.substr(0, prefix.size()), prefix)) return true;
  return type.empty() || same_word(type, "text") || same_word(type, "json");
}

Json cell_of(client::Value value, bool in_textual_column, bool blob_array) {
  using enum client::Value::Type;
  Json cell;
  if (value.type == null) return cell;
  cell.kind = value.type == integer || value.type == real ? Json::Kind::number : Json::Kind::string;
  if (value.type != blob || (in_textual_column && is_valid_utf8(value.bytes))) {
    cell.text = std::move(value.bytes);
    if (value.type == real && cell.text.find_first_of(".eE") == std::string::npos)
      cell.text += ".0";
  } else if (blob_array) {
    cell.kind = Json::Kind::array;
    for (const char byte : value.bytes)
      cell.items.push_back(
          {Json::Kind::number, std::to_string(static_cast<unsigned char>(byte)), {}, {}});
  } else {
    append_base64(cell.text, value.bytes);
  }
  return cell;
}

}  // namespace lockstep::shell
