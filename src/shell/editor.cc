#include "shell/editor.h"

#include <histedit.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cwchar>
#include <optional>
#include <utility>

#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr int kTickMs = 250;
constexpr int kEntriesMax = 10000;
constexpr std::size_t kShownMax = 200;  // candidates

}  // namespace

struct Editor::Impl {
  int stop;
  std::function<Completion(std::string_view)> complete;
  std::function<void()> tick;
  std::string prompt = {};
  bool interrupted = false;
  bool mistyped = false;       // The line got a byte that is not UTF-8, shown as U+FFFD.
  std::optional<char> held{};  // The byte that showed the previous ones to be invalid.
  EditLine* line = nullptr;
  ::History* history = nullptr;

  static Impl& of(EditLine* line) {
    void* data = nullptr;
    el_get(line, EL_CLIENTDATA, &data);
    return *static_cast<Impl*>(data);
  }
  static char* show_prompt(EditLine* line) { return of(line).prompt.data(); }

  // The next character, or -1 once Ctrl-C came.
  static int read_character(EditLine* line, wchar_t* into) {
    Impl& self = of(line);
    std::mbstate_t state{};
    for (bool first = true;; first = false) {
      char byte = 0;
      if (const int got = self.read_byte(byte); got <= 0) return got;
      const std::size_t size = std::mbrtowc(into, &byte, 1, &state);
      if (size == static_cast<std::size_t>(-2)) continue;  // The character has more bytes.
      if (size == static_cast<std::size_t>(-1)) {
        if (!first) self.held = byte;
        self.mistyped = true;
        *into = L'\uFFFD';
      }
      return 1;
    }
  }

  int read_byte(char& byte) {
    if (held) {
      byte = *std::exchange(held, std::nullopt);
      return 1;
    }
    while (true) {
      std::array<pollfd, 2> entries{{{STDIN_FILENO, POLLIN, 0}, {stop, POLLIN, 0}}};
      tick();
      const int ready = ::poll(entries.data(), entries.size(), kTickMs);
      if (ready == 0) continue;
      if (ready < 0) {
        if (errno == EINTR) continue;  // The window changed; libedit's handler has seen to it.
        return -1;
      }
      if (entries[1].revents != 0) {
        interrupted = true;
        return -1;
      }
      const ssize_t got = ::read(STDIN_FILENO, &byte, 1);
      if (got >= 0 || errno != EINTR) return static_cast<int>(got);
    }
  }

  static unsigned char on_tab(EditLine* line, int) { return of(line).tab(); }

  // Keys that come faster than anybody types are a text that is pasted, and a tab in it a tab.
  static bool is_pasted() {
    pollfd entry{STDIN_FILENO, POLLIN, 0};
    return ::poll(&entry, 1, 0) == 1;
  }

  unsigned char tab() {
    if (is_pasted()) return el_insertstr(line, "\t") == 0 ? CC_REFRESH : CC_ERROR;
    const LineInfo* info = el_line(line);
    const std::string_view typed(info->buffer,
                                 static_cast<std::size_t>(info->cursor - info->buffer));
    const Completion found = complete(typed);
    if (found.candidates.empty()) return CC_ERROR;
    const std::string common = common_beginning(found.candidates);
    const std::size_t length = typed.size() - found.begin;
    const bool single = found.candidates.size() == 1;
    if (common.size() > length || single) {
      // Replaced as a whole: case may differ, or quotes be needed.
      const bool closed = single && !common.ends_with('/');
      el_deletestr(line, static_cast<int>(width_in_characters(typed.substr(found.begin))));
      el_insertstr(line, (common + (closed ? " " : "")).c_str());
      return CC_REFRESH;
    }
    show(found.candidates);
    return CC_REDISPLAY;
  }

  static std::size_t width_in_characters(std::string_view text) {
    std::size_t count = 0;
    for (const char c : text) count += (static_cast<unsigned char>(c) & 0xC0) != 0x80 ? 1 : 0;
    return count;
  }

  void show(const std::vector<std::string>& words) const {
    std::size_t width = 0;
    for (const std::string& word : words) width = std::max(width, width_of(word) + 2);
    const std::size_t columns = std::max<std::size_t>(1, 78 / width);
    std::string text = "\n";
    for (std::size_t i = 0; i < words.size() && i < kShownMax; ++i) {
      const std::string word = harmless(words[i]);
      const bool last = i % columns == columns - 1 || i + 1 == words.size();
      text += word + (last ? "\n" : std::string(width - width_of(word), ' '));
    }
    if (words.size() > kShownMax)
      text += "... and " + std::to_string(words.size() - kShownMax) + " more\n";
    std::FILE* screen = nullptr;
    el_get(line, EL_GETFP, 1, &screen);
    std::fputs(text.c_str(), screen);
    std::fflush(screen);
  }
};

Editor::Editor(int stop, std::function<Completion(std::string_view)> complete,
               std::function<void()> tick)
    : impl_(std::make_unique<Impl>(
          Impl{.stop = stop, .complete = std::move(complete), .tick = std::move(tick)})) {
  Impl& self = *impl_;
  self.history = ::history_init();
  HistEvent event{};
  ::history(self.history, &event, H_SETSIZE, kEntriesMax);
  // Where results go to a file, the prompt is no part of them.
  self.line = ::el_init("lockstep", stdin, ::isatty(STDOUT_FILENO) == 1 ? stdout : stderr, stderr);
  el_set(self.line, EL_CLIENTDATA, &self);
  el_set(self.line, EL_SIGNAL, 1);
  el_set(self.line, EL_EDITOR, "emacs");
  el_set(self.line, EL_PROMPT, &Impl::show_prompt);
  el_set(self.line, EL_HIST, &::history, self.history);
  el_set(self.line, EL_GETCFN, &Impl::read_character);
  el_set(self.line, EL_ADDFN, "complete", "Complete a word", &Impl::on_tab);
  el_set(self.line, EL_BIND, "^I", "complete", nullptr);
  el_set(self.line, EL_BIND, "^R", "em-inc-search-prev", nullptr);
  (void)::el_source(self.line, nullptr);
}

Editor::~Editor() {
  ::el_end(impl_->line);
  ::history_end(impl_->history);
}

Editor::Input Editor::read(const std::string& prompt, std::string& line) {
  Impl& self = *impl_;
  self.prompt = prompt;
  self.interrupted = self.mistyped = false;
  int size = 0;
  const char* text = ::el_gets(self.line, &size);
  if (self.interrupted) return Input::interrupted;
  if (text == nullptr || size <= 0) return Input::over;
  line.assign(text, static_cast<std::size_t>(size));
  if (line.ends_with('\n')) line.pop_back();
  // An invalid byte takes the place of each U+FFFD, so the statement is refused, not stored
  // garbled.
  for (std::size_t at = 0; self.mistyped && (at = line.find("\uFFFD", at)) != std::string::npos;)
    line.replace(at, 3, "\xFF");
  return Input::line;
}

void Editor::remember(const std::string& entry) {
  HistEvent event{};
  ::history(impl_->history, &event, H_ENTER, entry.c_str());
}

}  // namespace lockstep::shell
