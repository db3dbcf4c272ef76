#include "sql/sandbox/text_match.h"

#include <algorithm>
#include <cstring>

namespace lockstep::sql {
namespace {

bool continues(unsigned char byte) {
  return (byte & 0xc0) == 0x80;
}

std::uint32_t lower(std::uint32_t c) {
  return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
}

std::uint32_t upper(std::uint32_t c) {
  return c >= 'a' && c <= 'z' ? c - ('a' - 'A') : c;
}

// The next character as SQLite reads it: a byte that begins nothing is itself, any number of
// continuation bytes is taken, and what no text may say (a character written too long, a surrogate)
// is U+FFFD.
std::uint32_t next(const unsigned char*& at) {
  std::uint32_t c = *at++;
  if (c < 0xc0) return c;
  c = c < 0xe0    ? c & 0x1f
      : c < 0xf0  ? c & 0x0f
      : c < 0xf8  ? c & 0x07
      : c < 0xfc  ? c & 0x03
      : c == 0xfd ? 1
                  : 0;
  while (continues(*at)) c = (c << 6) + (*at++ & 0x3f);
  const bool surrogate = (c & 0xfffff800) == 0xd800;
  return c < 0x80 || surrogate || (c & 0xfffffffe) == 0xfffe ? 0xfffd : c;
}

void skip(const unsigned char*& at) {
  if (*at++ >= 0xc0)
    while (continues(*at)) ++at;
}

const unsigned char* bytes_of(const char* text) {
  return reinterpret_cast<const unsigned char*>(text);
}

std::size_t find(std::string_view haystack, std::string_view needle) {
  // glibc's and musl's need no more than a few steps for each byte, whatever the needle.
  const void* const found = memmem(haystack.data(), haystack.size(), needle.data(), needle.size());
  if (found == nullptr) return std::string_view::npos;
  return static_cast<std::size_t>(static_cast<const char*>(found) - haystack.data());
}

// A pattern against a text, without recursion: where one "any number of characters" has been met,
// an earlier one need not be tried again, for what the later one skips it could have skipped too.
class Matcher {
 public:
  Matcher(const char* pattern, const char* text, const Wildcards& wildcards, Work& work)
      : wild_(wildcards),
        marker_(wildcards.set != 0 ? wildcards.set : wildcards.escape),
        work_(work),
        pattern_(bytes_of(pattern)),
        text_(bytes_of(text)) {}

  std::optional<bool> run() {
    for (;;) {
      if (!work_.spend(1)) return std::nullopt;
      switch (step()) {
        case Step::on:
          break;
        case Step::matched:
          return true;
        case Step::failed:
          return false;
        case Step::differs:
          if (!retry()) return false;
      }
    }
  }

 private:
  enum class Step : std::uint8_t { on, matched, differs, failed };
  // What must be found again behind the last "any number of characters".
  enum class Head : std::uint8_t { none, character, set };

  Step step() {
    std::uint32_t c = next(pattern_);
    if (c == 0) return *text_ == 0 ? Step::matched : Step::differs;
    if (c == wild_.all) return open();
    bool escaped = false;
    if (c == marker_) {
      if (wild_.set != 0) return in_set() ? Step::on : Step::differs;
      c = next(pattern_);
      if (c == 0) return Step::differs;
      escaped = true;
    }
    const std::uint32_t found = next(text_);
    if (c == found) return Step::on;
    if (wild_.fold != 0 && c < 0x80 && found < 0x80 && lower(c) == lower(found)) return Step::on;
    return c == wild_.one && !escaped && found != 0 ? Step::on : Step::differs;
  }

  // After "any number of characters".
  Step open() {
    std::uint32_t c = next(pattern_);
    for (; c == wild_.all || (c == wild_.one && wild_.one != 0); c = next(pattern_)) {
      if (c == wild_.one && next(text_) == 0) return Step::failed;
      // Not counted: each is met once.
    }
    if (c == 0) return Step::matched;
    head_ = Head::character;
    if (c == marker_) {
      if (wild_.set != 0) {
        --pattern_;
        head_ = Head::set;
      } else {
        c = next(pattern_);
        if (c == 0) return Step::failed;
      }
    }
    wanted_ = c;
    after_head_ = pattern_;
    resume_ = text_;
    return retry() ? Step::on : Step::failed;
  }

  // Goes on at the next place where the head is; false: there is none.
  bool retry() {
    if (head_ == Head::none) return false;
    pattern_ = after_head_;
    text_ = resume_;
    if (head_ == Head::set) {
      if (*text_ == 0) return false;
      skip(resume_);
      return true;
    }
    const unsigned char* const from = text_;
    const bool found = wanted_ < 0x80 ? seek_ascii() : seek();
    // Many bytes are looked at in one instruction.
    if (!work_.spend(static_cast<std::uint64_t>(text_ - from) / (wanted_ < 0x80 ? 8 : 1)))
      return true;  // run() sees it
    resume_ = text_;
    return found;
  }

  bool seek_ascii() {
    const auto c = static_cast<char>(wanted_);
    const char stop[3] = {wild_.fold != 0 ? static_cast<char>(upper(wanted_)) : c,
                          wild_.fold != 0 ? static_cast<char>(lower(wanted_)) : '\0', '\0'};
    text_ += std::strcspn(reinterpret_cast<const char*>(text_), stop);
    if (*text_ == 0) return false;
    ++text_;
    return true;
  }

  bool seek() {
    while (const std::uint32_t c = next(text_))
      if (c == wanted_) return true;
    --text_;
    return false;
  }

  // The pattern stands behind the set's beginning.
  bool in_set() {
    const std::uint32_t c = next(text_);
    if (c == 0) return false;
    const unsigned char* const from = pattern_;
    bool seen = false;
    std::uint32_t member = next(pattern_);
    const bool inverted = member == '^';
    if (inverted) member = next(pattern_);
    if (member == ']') {
      seen = c == ']';
      member = next(pattern_);
    }
    std::uint32_t before = 0;
    for (; member != 0 && member != ']'; member = next(pattern_)) {
      if (member == '-' && *pattern_ != ']' && *pattern_ != 0 && before > 0) {
        member = next(pattern_);
        seen = seen || (c >= before && c <= member);
        before = 0;
      } else {
        seen = seen || c == member;
        before = member;
      }
    }
    (void)work_.spend(static_cast<std::uint64_t>(pattern_ - from));  // run() sees it
    return member != 0 && seen != inverted;
  }

  const Wildcards& wild_;
  const std::uint32_t marker_;  // begins a set, or escapes
  Work& work_;
  const unsigned char* pattern_;
  const unsigned char* text_;
  Head head_ = Head::none;
  std::uint32_t wanted_ = 0;
  const unsigned char* after_head_ = nullptr;
  const unsigned char* resume_ = nullptr;
};

std::vector<std::string_view> characters_of(const char* set) {
  std::vector<std::string_view> characters;
  const unsigned char* at = bytes_of(set);
  while (*at != 0) {
    const unsigned char* const begin = at;
    skip(at);
    characters.emplace_back(reinterpret_cast<const char*>(begin),
                            static_cast<std::size_t>(at - begin));
  }
  return characters;
}

int digit(unsigned char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

// The characters of a text with a length, each once, sorted.
std::vector<std::uint32_t> sorted_characters(std::string_view text) {
  std::vector<std::uint32_t> characters;
  const unsigned char* at = bytes_of(text.data());
  const unsigned char* const end = at + text.size();
  while (at < end) characters.push_back(next(at));
  std::ranges::sort(characters);
  const auto again = std::ranges::unique(characters);
  characters.erase(again.begin(), again.end());
  return characters;
}

}  // namespace

std::int64_t place_of(std::string_view haystack, std::string_view needle, bool text) {
  if (text && continues(static_cast<unsigned char>(needle[0])))
    return haystack.starts_with(needle) ? 1 : 0;
  const std::size_t at = find(haystack, needle);
  if (at == std::string_view::npos) return 0;
  if (!text || at == 0) return static_cast<std::int64_t>(at) + 1;
  const std::string_view between = haystack.substr(1, at - 1);
  const auto begun = std::ranges::count_if(
      between, [](char c) { return !continues(static_cast<unsigned char>(c)); });
  return static_cast<std::int64_t>(begun) + 2;
}

std::optional<std::string> replaced(std::string_view text, std::string_view from,
                                    std::string_view to, std::size_t bytes_max) {
  std::string out;
  std::size_t done = 0;
  for (std::size_t at = 0; (at = find(text.substr(done), from)) != std::string_view::npos;
       done += at + from.size()) {
    out.append(text.substr(done, at)).append(to);
    if (out.size() > bytes_max) return std::nullopt;
  }
  out.append(text.substr(done));
  if (out.size() > bytes_max) return std::nullopt;
  return out;
}

std::optional<bool> matches(const char* pattern, const char* text, const Wildcards& wildcards,
                            Work& work) {
  return Matcher(pattern, text, wildcards, work).run();
}

std::optional<std::string_view> trimmed(std::string_view text, const char* set, Side side,
                                        Work& work) {
  const std::vector<std::string_view> characters = characters_of(set);
  // The first that fits, in the order of the set; nullopt: none.
  const auto trim = [&](auto fits) -> std::optional<std::size_t> {
    const auto found = std::ranges::find_if(characters, fits);
    if (!work.spend(static_cast<std::uint64_t>(found - characters.begin()) + 1))
      return std::nullopt;
    return found == characters.end() ? 0 : found->size();
  };
  if (side != Side::right) {
    while (!text.empty()) {
      const auto cut = trim([&](std::string_view c) { return text.starts_with(c); });
      if (!cut) return std::nullopt;
      if (*cut == 0) break;
      text.remove_prefix(*cut);
    }
  }
  if (side != Side::left) {
    while (!text.empty()) {
      const auto cut = trim([&](std::string_view c) { return text.ends_with(c); });
      if (!cut) return std::nullopt;
      if (*cut == 0) break;
      text.remove_suffix(*cut);
    }
  }
  return text;
}

std::optional<std::string> unhexed(const char* hex, std::string_view passed) {
  const std::vector<std::uint32_t> pass = sorted_characters(passed);
  const unsigned char* at = bytes_of(hex);
  std::string out;
  for (;;) {
    while (*at != 0 && digit(*at) < 0)
      if (!std::ranges::binary_search(pass, next(at))) return std::nullopt;
    if (*at == 0) return out;
    const int high = digit(*at++);
    const int low = digit(*at++);
    if (low < 0) return std::nullopt;
    out.push_back(static_cast<char>(high << 4 | low));
  }
}

std::optional<std::uint32_t> single_character(const char* text) {
  const unsigned char* at = bytes_of(text);
  if (*at == 0) return std::nullopt;
  const std::uint32_t c = next(at);
  return *at == 0 ? std::optional(c) : std::nullopt;
}

}  // namespace lockstep::sql
