#include "api/hrana/json_tree.h"

#include <boost/json/basic_parser_impl.hpp>

#include <limits>
#include <utility>

#include "api/json/json_syntax.h"
#include "api/json/json_text.h"
#include "api/text/user_text.h"

namespace lockstep::api::hrana {

// The handler of Boost.JSON's SAX parser, which prescribes its member names.
class JsonTree::Builder {
 public:
  using Code = boost::system::error_code;
  using Text = boost::json::string_view;
  // NOLINTBEGIN(readability-identifier-naming)
  static constexpr std::size_t max_array_size = std::numeric_limits<std::size_t>::max();
  static constexpr std::size_t max_object_size = max_array_size;
  static constexpr std::size_t max_string_size = max_array_size;
  static constexpr std::size_t max_key_size = max_array_size;
  // NOLINTEND(readability-identifier-naming)

  explicit Builder(std::size_t document_size) {
    // A request with one statement fits without growing.
    constexpr std::size_t kUsualNodes = 48;
    constexpr std::size_t kUsualDepth = 12;
    tree_.texts_.reserve(document_size);
    tree_.nodes_.reserve(kUsualNodes);
    open_.reserve(kUsualDepth);
  }
  JsonTree take() { return std::move(tree_); }

  static bool on_document_begin(Code&) { return true; }
  static bool on_document_end(Code&) { return true; }
  static bool on_comment_part(Text, Code&) { return true; }
  static bool on_comment(Text, Code&) { return true; }
  bool on_array_begin(Code&) { return open(JsonType::array); }
  bool on_array_end(std::size_t, Code&) { return close(); }
  bool on_object_begin(Code&) { return open(JsonType::object); }
  bool on_object_end(std::size_t, Code&) { return close(); }
  bool on_string_part(Text text, std::size_t, Code&) { return append(text); }
  bool on_string(Text text, std::size_t, Code&) { return add(JsonType::string, text); }
  bool on_key_part(Text text, std::size_t, Code&) { return append(text); }
  bool on_key(Text text, std::size_t, Code&) { return add(JsonType::string, text); }
  bool on_number_part(Text text, Code&) { return append(text); }
  bool on_int64(std::int64_t, Text text, Code&) { return add(JsonType::number, text); }
  bool on_uint64(std::uint64_t, Text text, Code&) { return add(JsonType::number, text); }
  bool on_double(double, Text text, Code&) { return add(JsonType::number, text); }
  bool on_bool(bool value, Code&) { return add(JsonType::boolean, value ? "true" : "false"); }
  bool on_null(Code&) { return add(JsonType::null, ""); }

 private:
  [[nodiscard]] std::uint32_t count() const {
    return static_cast<std::uint32_t>(tree_.nodes_.size());
  }
  bool append(Text text) {
    tree_.texts_.append(text.data(), text.size());
    return true;
  }
  bool add(JsonType type, Text last_part) {
    append(last_part);
    const auto text_end = static_cast<std::uint32_t>(tree_.texts_.size());
    tree_.nodes_.push_back({type, count() + 1, text_begin_, text_end - text_begin_});
    text_begin_ = text_end;
    return true;
  }
  bool open(JsonType type) {
    open_.push_back(count());
    return add(type, "");
  }
  bool close() {
    tree_.nodes_[open_.back()].end = count();
    open_.pop_back();
    return true;
  }

  JsonTree tree_;
  std::vector<std::uint32_t> open_;  // The arrays and objects that have not ended.
  std::uint32_t text_begin_ = 0;
};

Result<JsonTree> JsonTree::parse(std::string_view text) {
  text = without_bom(text);
  if (text.size() > std::numeric_limits<std::uint32_t>::max())
    return fail(Errc::invalid, "the text is longer than 4 GiB");
  const std::optional<std::string> repaired = repair_surrogates(text);
  if (repaired) text = *repaired;
  boost::json::parse_options options;
  options.max_depth = kDepthMax;
  boost::json::basic_parser<Builder> parser(options, text.size());
  boost::system::error_code error;
  const std::size_t used = parser.write_some(false, text.data(), text.size(), error);
  if (!error && used == text.size()) return parser.handler().take();
  TRY(check_utf8(text));
  if (text.empty()) return fail(Errc::invalid, "the text is empty");
  if (error == boost::json::error::too_deep)
    return fail(Errc::invalid,
                position_in(text, used) + ": arrays and objects are nested too deeply");
  const bool is_cut_short = error == boost::json::error::incomplete;
  return fail(Errc::invalid, explain_json_error(text, is_cut_short ? text.size() : used));
}

std::string_view JsonTree::Value::text() const {
  return std::string_view(tree_->texts_).substr(node().text_offset, node().text_size);
}

std::optional<JsonTree::Value> JsonTree::Value::find(std::string_view name) const {
  std::optional<Value> found;
  for (Value member = begin(); member != end(); ++member) {
    const bool matches = member.text() == name;
    ++member;
    if (matches) found = member;
  }
  return found && found->type() != JsonType::null ? found : std::nullopt;
}

}  // namespace lockstep::api::hrana
