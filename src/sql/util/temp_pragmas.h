// PRAGMAs that read the temp schema, in log entries. Release 0.1.0 refused them, which rolled back
// the transaction around them, and its entries must have the same effect when they are applied
// again. So an entry may use them only in a text that begins with a mark, which the node adds when
// it receives the request. Reads need no mark.
#pragma once

#include <string_view>

namespace lockstep::sql {

inline constexpr std::string_view kTempPragmaMark = "/*lockstep:temp-pragmas*/";

// A quick filter: whether the bytes contain "pragma" in any case.
bool mentions_pragma(std::string_view bytes);
// Whether the text has `PRAGMA temp.`, or a pragma_ table followed by the word or string temp.
bool has_temp_pragma(std::string_view sql);

}  // namespace lockstep::sql
