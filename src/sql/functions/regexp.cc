// regexp(pattern, text), which SQLite calls for `text REGEXP pattern`. It searches with PCRE2's
// interpreter. PCRE2's own match limit starts again at each position of the text and cannot be
// interrupted, so a callout before each item of the pattern counts the work instead.
#define PCRE2_CODE_UNIT_WIDTH 8
#include <fmt/format.h>
#include <pcre2.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/bugs.h"
#include "sql/functions/definitions.h"
#include "sql/functions/python_pattern.h"
#include "sql/functions/text_scanner.h"
#include "sql/sandbox/bounded.h"

namespace lockstep::sql::functions {
namespace {

constexpr std::size_t kPatternBytesMax = 50'000;  // As for LIKE.
constexpr std::uint32_t kBacktrackingMibMax = 64;
// Work is counted in the bytes of charge(). A search may do kCallBytesMax, and this much more for
// each byte of the text.
constexpr std::uint64_t kSearchWorkPerByte = 256;
constexpr std::uint64_t kWorkPerItem = 2 * kBytesPerStep;
constexpr std::uint64_t kWorkPerComparison = 4;
constexpr std::uint64_t kCompileWorkPerByte = 256;
constexpr std::uint64_t kWorkBetweenCharges = 16 << 10;

template <auto kFree>
struct PcreDeleter {
  void operator()(auto* object) const { kFree(object); }
};
template <typename T, auto kFree>
using PcrePointer = std::unique_ptr<T, PcreDeleter<kFree>>;

// SQLite keeps this for the rows of a statement. All that PCRE2 allocates is SQLite's memory.
struct CompiledPattern {
  PcrePointer<pcre2_code, &pcre2_code_free> code;
  PcrePointer<pcre2_match_context, &pcre2_match_context_free> settings;
  PcrePointer<pcre2_match_data, &pcre2_match_data_free> match;
  std::unique_ptr<char, PcreDeleter<&sqlite3_free>> text;  // Ends with NUL.
};

std::string pcre_message(int code) {
  std::array<PCRE2_UCHAR, 256> text{};
  pcre2_get_error_message(code, text.data(), text.size());
  return reinterpret_cast<const char*>(text.data());
}

// Counts the work of one search.
class SearchMeter {
 public:
  SearchMeter(sqlite3_context* context, const char* pattern, std::size_t text_bytes)
      : context_(context),
        pattern_(pattern),
        work_max_(kCallBytesMax + kSearchWorkPerByte * text_bytes) {}

  // PCRE2's callout. A negative result ends the search, and pcre2_match() returns it.
  static int before_item(pcre2_callout_block* block, void* self) {
    return static_cast<SearchMeter*>(self)->count(*block);
  }
  // Returns false if the statement has been interrupted.
  bool settle() { return charge(context_, work_ - std::exchange(charged_, work_)); }

  static constexpr int kInterrupted = PCRE2_ERROR_CALLOUT;

 private:
  // The bytes that an item can compare before it fails, which no change of position reveals.
  static std::uint64_t unseen_bytes(std::string_view item, const pcre2_callout_block& block) {
    if (item.size() < 2) return 0;
    std::uint64_t bytes = 1;
    const bool is_reference =
        item.starts_with("(?P=") || (item[0] == '\\' && ((item[1] >= '1' && item[1] <= '9') ||
                                                         item[1] == 'g' || item[1] == 'k'));
    for (std::size_t group = 1; is_reference && group < block.capture_top; ++group) {
      const PCRE2_SIZE* const range = block.offset_vector + 2 * group;
      if (range[1] > range[0]) bytes = std::max<std::uint64_t>(bytes, range[1] - range[0]);
    }
    if (const std::size_t brace = item.rfind('{'); brace != std::string_view::npos)
      bytes *= static_cast<std::uint64_t>(
          TextScanner(item.substr(brace + 1)).number(1, UINT16_MAX).value_or(1));
    return std::min<std::uint64_t>(bytes, block.subject_length - block.current_position);
  }

  int count(const pcre2_callout_block& block) {
    const std::string_view item(pattern_ + block.pattern_position, block.next_item_length);
    const std::size_t at = block.current_position;
    // The previous item has read what lies between the two positions.
    work_ += (at > position_ ? at - position_ : 0) * comparison_work_;
    position_ = at;
    // A set is searched member by member, and each backtracking point copies all groups.
    comparison_work_ = kWorkPerComparison + item.size() / 4;
    work_ += kWorkPerItem + block.capture_top + unseen_bytes(item, block) * comparison_work_;
    if (work_ > work_max_) return PCRE2_ERROR_MATCHLIMIT;
    return work_ - charged_ < kWorkBetweenCharges || settle() ? 0 : kInterrupted;
  }

  sqlite3_context* const context_;
  const char* const pattern_;
  const std::uint64_t work_max_;
  std::uint64_t work_ = 0;
  std::uint64_t charged_ = 0;
  std::uint64_t comparison_work_ = kWorkPerComparison;
  std::size_t position_ = 0;
};

// Leaves `compiled.match` null if the call has failed for lack of memory or time.
Status compile_pattern(Call& call, CompiledPattern& compiled) {
  const std::string_view source = call.text(0);
  const auto refuse = [source](std::string_view why) {
    return fail(Errc::invalid, fmt::format("invalid pattern {}: {}", excerpt(source), why));
  };
  const auto lack_memory = [&call] {
    sqlite3_result_error_nomem(call.context());
    return Status();
  };
  if (source.size() > kPatternBytesMax)
    return refuse(fmt::format("it is longer than {} bytes", kPatternBytesMax));
  const TranslatedPattern pattern = translate_pattern(source);
  if (pattern.folded_characters > kCallStepsMax)
    return refuse("it has too many wide ranges to ignore case");
  const std::size_t size = pattern.text.size();
  if (!charge(call.context(),
              size * kCompileWorkPerByte + pattern.folded_characters * kWorkPerComparison))
    return {};

  const PcrePointer<pcre2_general_context, &pcre2_general_context_free> memory(
      pcre2_general_context_create([](PCRE2_SIZE bytes, void*) { return sqlite3_malloc64(bytes); },
                                   [](void* block, void*) { sqlite3_free(block); }, nullptr));
  if (!memory) return lack_memory();
  const PcrePointer<pcre2_compile_context, &pcre2_compile_context_free> syntax(
      pcre2_compile_context_create(memory.get()));
  compiled.settings.reset(pcre2_match_context_create(memory.get()));
  compiled.text.reset(static_cast<char*>(sqlite3_malloc64(size + 1)));
  if (!syntax || !compiled.settings || !compiled.text) return lack_memory();
  std::copy_n(pattern.text.c_str(), size + 1, compiled.text.get());

  // The defaults of these depend on how the library was built.
  pcre2_set_newline(syntax.get(), PCRE2_NEWLINE_LF);
  pcre2_set_bsr(syntax.get(), PCRE2_BSR_UNICODE);
  pcre2_set_parens_nest_limit(syntax.get(), 250);
  pcre2_set_match_limit(compiled.settings.get(), UINT32_MAX);
  pcre2_set_depth_limit(compiled.settings.get(), UINT32_MAX);
  pcre2_set_heap_limit(compiled.settings.get(), kBacktrackingMibMax << 10);

  const std::uint32_t options = PCRE2_UTF | PCRE2_AUTO_CALLOUT | PCRE2_ALT_CIRCUMFLEX |
                                PCRE2_NEVER_BACKSLASH_C | (pattern.is_ascii ? 0 : PCRE2_UCP);
  int error = 0;
  PCRE2_SIZE error_offset = 0;
  compiled.code.reset(pcre2_compile(reinterpret_cast<PCRE2_SPTR>(compiled.text.get()), size,
                                    options, &error, &error_offset, syntax.get()));
  if (!compiled.code)
    return error == PCRE2_ERROR_HEAP_FAILED ? lack_memory() : refuse(pcre_message(error));
  compiled.match.reset(pcre2_match_data_create(1, memory.get()));
  return compiled.match ? Status() : lack_memory();
}

Status search_text(Call& call, const CompiledPattern& compiled) {
  const std::string_view text = call.text(1);
  SearchMeter meter(call.context(), compiled.text.get(), text.size());
  pcre2_set_callout(compiled.settings.get(), &SearchMeter::before_item, &meter);
  const int found = pcre2_match(compiled.code.get(), reinterpret_cast<PCRE2_SPTR>(text.data()),
                                text.size(), 0, 0, compiled.match.get(), compiled.settings.get());
  if (found == SearchMeter::kInterrupted || !meter.settle()) return {};
  if (found >= 0 || found == PCRE2_ERROR_NOMATCH) {
    call.return_integer(found >= 0 ? 1 : 0);
    return {};
  }
  if (found == PCRE2_ERROR_NOMEMORY) {
    sqlite3_result_error_nomem(call.context());
    return {};
  }
  const std::string why =
      found == PCRE2_ERROR_MATCHLIMIT ? "it backtracks too much; simplify or anchor the pattern"
      : found == PCRE2_ERROR_HEAPLIMIT
          ? fmt::format("it needs more than {} MiB to backtrack; simplify the pattern",
                        kBacktrackingMibMax)
          : pcre_message(found);
  return fail(Errc::invalid, fmt::format("the search for {} in a text of {} bytes failed: {}",
                                         excerpt(call.text(0)), text.size(), why));
}

Status regexp_search(Call& call) {
  const int argument = LOCKSTEP_BUG(pattern_kept_with_text) ? 1 : 0;
  CompiledPattern* compiled = call.kept<CompiledPattern>(argument);
  if (compiled == nullptr) {
    compiled = call.keep<CompiledPattern>(argument);
    if (compiled == nullptr) return {};
  }
  if (!compiled->match) TRY(compile_pattern(call, *compiled));
  return compiled->match ? search_text(call, *compiled) : Status();
}

constexpr Scalar kRegexpFunctions[] = {{"regexp", 2, &regexp_search}};

}  // namespace

std::span<const Scalar> regexp_functions() {
  return kRegexpFunctions;
}

}  // namespace lockstep::sql::functions
