// What the text of a schema's objects says where SQLite has no question for it: which module a
// table is made with, and how; and how to write such text, and comments, so that they end.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sql {

// What a virtual table is made with: "fts5(a, b, content='')".
struct ModuleText {
  struct Option {
    std::string key;    // in lower case
    std::string value;  // as it is written, quotes included
  };
  std::string name;  // in lower case; "": the text makes no virtual table
  std::vector<Option> options;
};
ModuleText module_text(std::string_view sql);

// True if the word, given in lower case, is in the text, and neither in quotes nor in a comment.
bool has_word(std::string_view sql, std::string_view word);
// The statement with a semicolon and a line break that no comment at its end swallows.
std::string with_end(std::string_view sql);
// One line that is a comment, whatever the text is.
std::string comment_line(std::string_view text);
std::string name_in_quotes(std::string_view name);

}  // namespace lockstep::sql
