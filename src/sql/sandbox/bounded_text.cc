#include "sql/sandbox/bounded_text.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <string_view>

#include "sql/sandbox/text_match.h"

namespace lockstep::sql {
namespace {

enum Which : std::size_t {
  kInstr,
  kReplace,
  kLike,
  kLikeEscape,
  kGlob,
  kTrim,
  kLeftTrim,
  kRightTrim,
  kUnhex,
  kJsonPatch,
  kJsonbPatch,
  kStrftime,
  kCount
};
std::array<SqlFunction, kCount> originals;

std::uint64_t length(sqlite3_value* value) {
  return static_cast<std::uint64_t>(sqlite3_value_bytes(value));
}

const char* text_of(sqlite3_value* value) {
  return reinterpret_cast<const char*>(sqlite3_value_text(value));
}

std::string_view text_and_length(sqlite3_value* value) {
  const char* const text = text_of(value);
  return text == nullptr ? std::string_view() : std::string_view(text, length(value));
}

std::string_view blob_of(sqlite3_value* value) {
  const void* const blob = sqlite3_value_blob(value);
  return blob == nullptr ? std::string_view()
                         : std::string_view(static_cast<const char*>(blob), length(value));
}

bool is_blob(sqlite3_value* value) {
  return sqlite3_value_type(value) == SQLITE_BLOB;
}

bool has_null(int count, sqlite3_value** arguments) {
  return std::any_of(arguments, arguments + count,
                     [](sqlite3_value* value) { return sqlite3_value_type(value) == SQLITE_NULL; });
}

// Whether to call SQLite's own function, which is faster when the product of the lengths is small.
bool prefers_original(Which which, std::uint64_t product) {
  return originals[which] != nullptr && product <= kSoonDoneMax;
}

void give(sqlite3_context* context, std::string_view text) {
  sqlite3_result_text64(context, text.empty() ? "" : text.data(), text.size(), SQLITE_TRANSIENT,
                        SQLITE_UTF8);
}

void instr(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const std::uint64_t haystack_bytes = length(arguments[0]);
  const std::uint64_t needle_bytes = length(arguments[1]);
  if (!charge(context, haystack_bytes + needle_bytes)) return;
  if (prefers_original(kInstr, haystack_bytes * needle_bytes))
    return originals[kInstr](context, count, arguments);
  if (has_null(count, arguments)) return;
  if (needle_bytes == 0) return sqlite3_result_int(context, 1);
  const bool text = !is_blob(arguments[0]) || !is_blob(arguments[1]);
  const auto bytes = [&](sqlite3_value* v) { return text ? text_and_length(v) : blob_of(v); };
  const std::string_view haystack = bytes(arguments[0]);
  const std::string_view needle = bytes(arguments[1]);
  // A blob of zeros gets its bytes only now.
  if (needle.data() == nullptr || (haystack_bytes > 0 && haystack.data() == nullptr))
    return sqlite3_result_error_nomem(context);
  if (haystack.empty()) return sqlite3_result_int(context, 0);
  sqlite3_result_int64(context, place_of(haystack, needle, text));
}

void replace(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const std::uint64_t bytes = length(arguments[0]);
  const std::uint64_t from_bytes = length(arguments[1]);
  if (!charge(context, bytes + from_bytes + length(arguments[2]))) return;
  // It looks at each place once, and at as many bytes there as `from` has.
  constexpr std::uint64_t kShort = 16;
  if (prefers_original(kReplace, from_bytes <= kShort ? 0 : bytes * from_bytes))
    return originals[kReplace](context, count, arguments);
  const std::string_view text = text_and_length(arguments[0]);
  const std::string_view from = text_and_length(arguments[1]);
  const std::string_view to = text_and_length(arguments[2]);
  // A null pointer is NULL, or a lack of memory, which SQLite has noted.
  if (text.data() == nullptr || from.data() == nullptr) return;
  if (from.empty() || from[0] == '\0') return give(context, text);
  if (to.data() == nullptr) return;
  const int bytes_max = sqlite3_limit(sqlite3_context_db_handle(context), SQLITE_LIMIT_LENGTH, -1);
  // SQLite wants room for one more, whatever the result.
  if (bytes + 1 > static_cast<std::uint64_t>(bytes_max))
    return sqlite3_result_error_toobig(context);
  const auto result = replaced(text, from, to, static_cast<std::size_t>(bytes_max));
  if (!result) return sqlite3_result_error_toobig(context);
  give(context, *result);
}

void match(Which which, sqlite3_context* context, int count, sqlite3_value** arguments) {
  const std::uint64_t pattern_bytes = length(arguments[0]);
  const std::uint64_t text_bytes = length(arguments[1]);
  if (!charge(context, pattern_bytes + text_bytes)) return;
  const int pattern_max =
      sqlite3_limit(sqlite3_context_db_handle(context), SQLITE_LIMIT_LIKE_PATTERN_LENGTH, -1);
  if (pattern_bytes * text_bytes <= kSoonDoneMax ||
      pattern_bytes > static_cast<std::uint64_t>(pattern_max))
    return originals[which](context, count, arguments);
  const char* const pattern = text_of(arguments[0]);
  const char* const text = text_of(arguments[1]);
  const char* const escape = count == 3 ? text_of(arguments[2]) : nullptr;
  const auto escape_character =
      escape == nullptr ? std::optional<std::uint32_t>(0) : single_character(escape);
  // What is no pattern at all is soon seen.
  if (pattern == nullptr || text == nullptr || (count == 3 && escape == nullptr) ||
      !escape_character)
    return originals[which](context, count, arguments);
  const auto* const info = static_cast<const unsigned char*>(sqlite3_user_data(context));
  Wildcards wildcards{
      .all = info[0], .one = info[1], .set = info[2], .fold = info[3], .escape = *escape_character};
  if (wildcards.escape == wildcards.all) wildcards.all = 0;
  if (wildcards.escape == wildcards.one) wildcards.one = 0;
  Work work(kCallStepsMax + 4 * (pattern_bytes + text_bytes));
  const auto matched = matches(pattern, text, wildcards, work);
  // Beyond one look at each byte.
  const std::uint64_t looked = pattern_bytes + text_bytes;
  if (work.done() > looked && !charge(context, (work.done() - looked) * 4)) return;
  if (!matched) return sqlite3_result_error(context, "LIKE or GLOB pattern too complex", -1);
  sqlite3_result_int(context, *matched ? 1 : 0);
}

template <Which kWhich>
void match_by(sqlite3_context* context, int count, sqlite3_value** arguments) {
  match(kWhich, context, count, arguments);
}

template <Which kWhich, Side kSide>
void trim(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const std::uint64_t bytes = length(arguments[0]);
  const std::uint64_t set_bytes = length(arguments[1]);
  // SQLite makes a table of the set, however short the text is.
  if (!charge(context, bytes + 4 * set_bytes)) return;
  if (prefers_original(kWhich, bytes * set_bytes))
    return originals[kWhich](context, count, arguments);
  const char* const set = text_of(arguments[1]);
  const std::string_view text = text_and_length(arguments[0]);
  if (set == nullptr || text.data() == nullptr) return;
  Work work(kCallStepsMax + 4 * (bytes + set_bytes));
  const auto left = trimmed(text, set, kSide, work);
  if (!charge(context, work.done() * 4)) return;
  if (!left) return sqlite3_result_error(context, "too many characters to trim", -1);
  give(context, *left);
}

void unhex(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const std::uint64_t bytes = length(arguments[0]);
  const std::uint64_t passed_bytes = length(arguments[1]);
  if (!charge(context, bytes + 4 * passed_bytes)) return;
  if (prefers_original(kUnhex, bytes * passed_bytes))
    return originals[kUnhex](context, count, arguments);
  const char* const hex = text_of(arguments[0]);
  const std::string_view passed = text_and_length(arguments[1]);
  if (hex == nullptr || passed.data() == nullptr) return;
  const auto blob = unhexed(hex, passed);
  if (!blob) return;  // NULL
  sqlite3_result_blob64(context, blob->empty() ? "" : blob->data(), blob->size(), SQLITE_TRANSIENT);
}

// Each key of the patch is looked for in all of the target, which then makes room.
template <Which kWhich>
void patch(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const std::uint64_t target_bytes = length(arguments[0]);
  const std::uint64_t patch_bytes = length(arguments[1]);
  // A key in text has a colon behind it. In JSONB the shortest member has two bytes.
  std::uint64_t keys = patch_bytes / 2;
  if (!is_blob(arguments[1]) && target_bytes > 0) {
    const std::string_view text = text_and_length(arguments[1]);
    keys = static_cast<std::uint64_t>(std::ranges::count(text, ':'));
  }
  const std::uint64_t work = (keys + 1) * (target_bytes + patch_bytes);
  if (work > kCallBytesMax)
    return sqlite3_result_error(context, "JSON patch too long for its target", -1);
  if (charge(context, work)) originals[kWhich](context, count, arguments);
}

// A date is written for each two characters of the format, however short the result must be.
void strftime(sqlite3_context* context, int count, sqlite3_value** arguments) {
  constexpr std::uint64_t kFormatBytesMax = 1 << 20;
  const std::uint64_t bytes = count > 0 ? length(arguments[0]) : 0;
  if (bytes > kFormatBytesMax) return sqlite3_result_error_toobig(context);
  if (charge(context, bytes * 16)) originals[kStrftime](context, count, arguments);
}

struct Row {
  const char* name;
  int arguments;
  SqlFunction bounded;
  bool needs_original = false;
};
constexpr std::array<Row, kCount> kRows = {{{"instr", 2, &instr},
                                            {"replace", 3, &replace},
                                            {"like", 2, &match_by<kLike>, true},
                                            {"like", 3, &match_by<kLikeEscape>, true},
                                            {"glob", 2, &match_by<kGlob>, true},
                                            {"trim", 2, &trim<kTrim, Side::both>},
                                            {"ltrim", 2, &trim<kLeftTrim, Side::left>},
                                            {"rtrim", 2, &trim<kRightTrim, Side::right>},
                                            {"unhex", 2, &unhex},
                                            {"json_patch", 2, &patch<kJsonPatch>, true},
                                            {"jsonb_patch", 2, &patch<kJsonbPatch>, true},
                                            {"strftime", -1, &strftime, true}}};

}  // namespace

void replace_text_functions(sqlite3* db) {
  for (std::size_t i = 0; i < kRows.size(); ++i) {
    const Row& row = kRows[i];
    originals[i] = lockstep_sqlite3_replace(db, row.name, row.arguments, row.bounded);
  }
}

void replace_like_again(sqlite3* db) {
  for (const Row& row : kRows)
    if (std::string_view(row.name) == "like")
      lockstep_sqlite3_replace(db, row.name, row.arguments, row.bounded);
}

int override_text_functions(sqlite3* db) {
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS;
  for (std::size_t i = 0; i < kRows.size(); ++i) {
    const Row& row = kRows[i];
    if (originals[i] != nullptr || row.needs_original) continue;
    const int code = sqlite3_create_function_v2(db, row.name, row.arguments, kFlags, nullptr,
                                                row.bounded, nullptr, nullptr, nullptr);
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

SqlFunction own_text_function(const char* name, int arguments) {
  for (std::size_t i = 0; i < kRows.size(); ++i)
    if (std::strcmp(kRows[i].name, name) == 0 && kRows[i].arguments == arguments)
      return originals[i];
  return nullptr;
}

}  // namespace lockstep::sql
