#include "shell/util/input_file.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::size_t kInputChunkBytes = 1U << 18;
constexpr int kGzipWindowBits = 16 + MAX_WBITS;

void append_code_point(std::string& out, std::uint32_t code) {
  if (code < 0x80) {
    out += static_cast<char>(code);
    return;
  }
  const int trailing = code < 0x800 ? 1 : (code < 0x10000 ? 2 : 3);
  out += static_cast<char>((0xFF80U >> trailing) | (code >> (6 * trailing)));
  for (int i = trailing - 1; i >= 0; --i)
    out += static_cast<char>(0x80U | ((code >> (6 * i)) & 0x3FU));
}

// Whether `head` is too short to tell if a gzip header or a byte order mark begins there.
bool may_begin_signature(std::string_view head) {
  return head.size() < 4 && std::string_view("\x1F\xEF\xFE\xFF").contains(head.front());
}

}  // namespace

struct InputFile::State {
  enum class Encoding : std::uint8_t { bytes, utf16_little, utf16_big };

  int descriptor = -1;
  std::string name;
  std::uint64_t size = 0;
  std::uint64_t progress = 0;
  bool started = false;
  bool converted = false;
  bool is_gzip = false;
  bool in_member = false;  // A gzip member has begun and its trailer has not been read.
  z_stream stream{};
  Encoding encoding = Encoding::bytes;
  std::string compressed;
  std::string plain;  // Decompressed bytes that next() has not returned yet.
  std::string chunk;

  State() = default;
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State() {
    if (is_gzip) ::inflateEnd(&stream);
    ::close(descriptor);
  }

  [[nodiscard]] std::unexpected<Error> damaged(const std::string& why) const {
    return fail(Errc::invalid, "cannot read " + name + ": " + why);
  }

  // Appends bytes from the disk. Returns false at the end of the file.
  Result<bool> read_raw(std::string& into) {
    const std::size_t before = into.size();
    into.resize(before + kInputChunkBytes);
    ssize_t got = 0;
    do {
      got = ::read(descriptor, into.data() + before, kInputChunkBytes);
    } while (got < 0 && errno == EINTR);
    if (got < 0) return fail(Errc::io, "cannot read " + name + ": " + std::strerror(errno));
    into.resize(before + static_cast<std::size_t>(got));
    progress += static_cast<std::uint64_t>(got);
    return got > 0;
  }

  void offer_compressed() {
    stream.next_in = reinterpret_cast<Bytef*>(compressed.data());
    stream.avail_in = static_cast<uInt>(compressed.size());
  }

  // Appends at least one byte to `plain`. Returns false at the end of the file.
  Result<bool> read_plain() {
    if (!is_gzip) return read_raw(plain);
    const std::size_t before = plain.size();
    while (plain.size() == before) {
      if (stream.avail_in == 0) {
        compressed.clear();
        TRY_ASSIGN(const bool more, read_raw(compressed));
        if (!more && in_member) return damaged("the gzip data is truncated");
        if (!more) return false;
        offer_compressed();
      }
      plain.resize(before + kInputChunkBytes);
      stream.next_out = reinterpret_cast<Bytef*>(plain.data() + before);
      stream.avail_out = kInputChunkBytes;
      const int code = ::inflate(&stream, Z_NO_FLUSH);
      plain.resize(plain.size() - stream.avail_out);
      if (code != Z_OK && code != Z_STREAM_END)
        return damaged(std::string("the gzip data is corrupt: ") +
                       (stream.msg != nullptr ? stream.msg : ::zError(code)));
      in_member = code == Z_OK;
      if (!in_member) ::inflateReset(&stream);
    }
    return true;
  }

  Status read_signature() {
    for (bool more = true; more && (plain.empty() || may_begin_signature(plain));) {
      TRY_ASSIGN(more, read_plain());
    }
    return {};
  }

  Status start() {
    TRY(read_signature());
    if (plain.starts_with("\x1F\x8B")) {
      if (::inflateInit2(&stream, kGzipWindowBits) != Z_OK) return damaged("out of memory");
      converted = is_gzip = true;
      compressed = std::exchange(plain, {});
      offer_compressed();
      TRY(read_signature());
    }
    if (plain.starts_with(std::string_view("\xFF\xFE\0\0", 4)) ||
        plain.starts_with(std::string_view("\0\0\xFE\xFF", 4)))
      return damaged("it is UTF-32 text; save it as UTF-8");
    std::size_t mark = plain.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
    if (plain.starts_with("\xFF\xFE") || plain.starts_with("\xFE\xFF")) {
      encoding = plain.front() == '\xFF' ? Encoding::utf16_little : Encoding::utf16_big;
      mark = 2;
    }
    plain.erase(0, mark);
    converted = converted || mark > 0;
    return {};
  }

  // Moves the complete characters of `plain` to `chunk`.
  Status decode() {
    if (encoding == Encoding::bytes) {
      chunk.swap(plain);
      return {};
    }
    const std::size_t high = encoding == Encoding::utf16_big ? 0 : 1;
    const auto unit = [&](std::size_t offset) {
      return std::uint32_t{static_cast<unsigned char>(plain[offset + high])} << 8U |
             static_cast<unsigned char>(plain[offset + 1 - high]);
    };
    std::size_t at = 0;
    for (; at + 2 <= plain.size(); at += 2) {
      std::uint32_t code = unit(at);
      if ((code & 0xF800U) == 0xD800U) {
        if (at + 4 > plain.size()) break;
        at += 2;
        if (code >= 0xDC00U || (unit(at) & 0xFC00U) != 0xDC00U)
          return damaged("the UTF-16 text has an unpaired surrogate");
        code = 0x10000U + ((code & 0x3FFU) << 10U) + (unit(at) & 0x3FFU);
      }
      append_code_point(chunk, code);
    }
    plain.erase(0, at);
    return {};
  }
};

InputFile::InputFile(std::unique_ptr<State> state) : state_(std::move(state)) {}
InputFile::InputFile(InputFile&&) noexcept = default;
InputFile& InputFile::operator=(InputFile&&) noexcept = default;
InputFile::~InputFile() = default;

Result<InputFile> InputFile::open(const std::string& path) {
  const int opened = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (opened < 0) return fail(Errc::io, "cannot read " + path + ": " + std::strerror(errno));
  auto file = adopt(opened, path);
  ::close(opened);
  return file;
}

Result<InputFile> InputFile::adopt(int descriptor, const std::string& name) {
  auto state = std::make_unique<State>();
  state->name = name;
  state->descriptor = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  struct stat about{};
  if (state->descriptor < 0 || ::fstat(state->descriptor, &about) != 0)
    return fail(Errc::io, "cannot read " + name + ": " + std::strerror(errno));
  if (S_ISREG(about.st_mode)) state->size = static_cast<std::uint64_t>(about.st_size);
  return InputFile(std::move(state));
}

Result<std::string_view> InputFile::next() {
  State& state = *state_;
  if (!std::exchange(state.started, true)) TRY(state.start());
  state.chunk.clear();
  while (true) {
    TRY(state.decode());
    if (!state.chunk.empty()) return std::string_view(state.chunk);
    TRY_ASSIGN(const bool more, state.read_plain());
    if (more) continue;
    if (!state.plain.empty()) return state.damaged("the UTF-16 text ends inside a character");
    return std::string_view();
  }
}

int InputFile::descriptor() const {
  return state_->descriptor;
}

std::uint64_t InputFile::size() const {
  return state_->size;
}

std::uint64_t InputFile::take_progress() {
  return std::exchange(state_->progress, 0);
}

bool InputFile::is_converted() const {
  return state_->converted;
}

std::string expand_home(const std::string& path) {
  if (!path.starts_with('~')) return path;
  const std::size_t slash = std::min(path.find('/'), path.size());
  const std::string user = path.substr(1, slash - 1);
  const char* home = user.empty() ? std::getenv("HOME") : nullptr;
  if (home == nullptr || *home == '\0') {
    const passwd* entry = user.empty() ? ::getpwuid(::getuid()) : ::getpwnam(user.c_str());
    if (entry == nullptr) return path;
    home = entry->pw_dir;
  }
  return home + path.substr(slash);
}

}  // namespace lockstep::shell
