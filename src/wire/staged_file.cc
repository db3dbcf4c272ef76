#include "wire/staged_file.h"

#include "base/hash.h"
#include "wire/compression.h"
#include "wire/joined_command.h"

namespace lockstep::wire {
namespace {

constexpr std::string_view kPiece = "piece";
constexpr std::string_view kLoad = "load";
constexpr std::string_view kDrop = "drop";
constexpr std::string_view kScript = "script";
constexpr std::string_view kReplace = "replace";

LoadForm form_named(std::string_view name) {
  if (name == kScript) return LoadForm::script;
  return name == kReplace ? LoadForm::replacing_script : LoadForm::file;
}

// As in rqlite, the response to SQL text has no rows.
CommandWriter begin_load(CommandKind kind, const LoadOptions& options, std::string_view key) {
  const bool is_text = options.form != LoadForm::file;
  CommandWriter out(kind, options.transaction, is_text, options.db_timeout);
  if (!key.empty()) out.key(key);
  if (is_text)
    out.statement(options.form == LoadForm::script ? kScript : kReplace);
  else
    out.statement(kind == CommandKind::stage ? kLoad : "file");
  return out;
}

struct Writer {
  CommandWriter out{CommandKind::stage, false, false, {}};

  void number(std::uint64_t value) { out.parameter("", static_cast<std::int64_t>(value)); }
  void operator()(const StagedPiece& piece) {
    out.statement(kPiece);
    out.parameter("", piece.load);
    number(piece.offset);
    number(piece.bytes);
    out.parameter("", BlobBytes{piece.packed});
  }
  void operator()(const StagedFile& file) {
    const std::string& key = file.options.key;
    out = begin_load(CommandKind::stage, file.options,
                     key.empty() ? numbered_key(file.load, 1) : key);
    out.parameter("", file.load);
    number(file.bytes);
    number(file.hash);
    if (!key.empty()) number(file.digest);
  }
  void operator()(const StagedDrop& drop) {
    out.statement(kDrop);
    out.parameter("", drop.load);
  }
};

// Of a statement's parameters, whichever they are.
class Reader {
 public:
  explicit Reader(const Statement& statement) : parameters_(statement.parameters) {}
  template <class T>
  T next() {
    const T* const value =
        at_ < parameters_.size() ? std::get_if<T>(&parameters_[at_].value) : nullptr;
    ++at_;
    ok_ = ok_ && value != nullptr;
    return value == nullptr ? T{} : *value;
  }
  std::uint64_t number() { return static_cast<std::uint64_t>(next<std::int64_t>()); }
  [[nodiscard]] bool complete() const { return ok_ && at_ == parameters_.size(); }

 private:
  const std::vector<Parameter>& parameters_;
  std::size_t at_ = 0;
  bool ok_ = true;
};

}  // namespace

Result<std::string_view> unpack(const StagedPiece& piece, std::string& room) {
  if (piece.packed.size() == piece.bytes) return piece.packed;
  TRY_ASSIGN(room, decompress(piece.packed, piece.bytes));
  return std::string_view(room);
}

std::string encode_load(const LoadOptions& options, std::string_view content) {
  CommandWriter out = begin_load(CommandKind::load, options, options.key);
  out.parameter("", BlobBytes{content});
  return out.take();
}

std::optional<std::string_view> content_of_load(const Command& command) {
  if (command.kind != CommandKind::load || command.statements.size() != 1) return std::nullopt;
  Reader in(command.statements.front());
  const std::string_view content = in.next<BlobBytes>().bytes;
  return in.complete() ? std::optional(content) : std::nullopt;
}

std::optional<LoadForm> load_form(const Command& command) {
  if (command.kind == CommandKind::load)
    return form_named(command.statements.empty() ? "" : command.statements.front().sql);
  const auto step = staged_step(command);
  const auto* const file = step ? std::get_if<StagedFile>(&*step) : nullptr;
  return file == nullptr ? std::nullopt : std::optional(file->options.form);
}

std::uint64_t request_digest(const Command& command, std::string_view bytes) {
  const auto step = staged_step(command);
  const auto* const file = step ? std::get_if<StagedFile>(&*step) : nullptr;
  if (file == nullptr || is_numbered(command.key)) return digest_of(bytes);
  return hash64(command.statements.front().sql, file->digest + (command.transaction ? 1 : 0));
}

std::string encode_staged(const StagedStep& step) {
  Writer writer;
  std::visit(writer, step);
  return writer.out.take();
}

std::optional<StagedStep> staged_step(const Command& command) {
  if (command.kind != CommandKind::stage || command.statements.size() != 1) return std::nullopt;
  const Statement& statement = command.statements.front();
  Reader in(statement);
  StagedStep step;
  const auto load = in.next<std::string_view>();
  if (load.empty()) return std::nullopt;
  if (statement.sql == kPiece) {
    StagedPiece piece{.load = load};
    piece.offset = in.number();
    const std::uint64_t bytes = in.number();
    piece.packed = in.next<BlobBytes>().bytes;
    if (bytes == 0 || bytes > kStagedPieceMax || piece.offset > (std::uint64_t{1} << 62))
      return std::nullopt;
    piece.bytes = static_cast<std::uint32_t>(bytes);
    step = piece;
  } else if (statement.sql == kLoad || statement.sql == kScript || statement.sql == kReplace) {
    StagedFile file{.load = load};
    file.bytes = in.number();
    file.hash = in.number();
    if (!is_numbered(command.key)) file.digest = in.number();
    file.options = {.form = form_named(statement.sql),
                    .transaction = command.transaction,
                    .db_timeout = command.db_timeout,
                    .key = std::string(command.key)};
    step = std::move(file);
  } else if (statement.sql == kDrop) {
    step = StagedDrop{load};
  } else {
    return std::nullopt;
  }
  return in.complete() ? std::optional(step) : std::nullopt;
}

std::optional<StagedPiece> piece_in(std::string_view bytes) {
  if (!is_of_kind(bytes, CommandKind::stage)) return std::nullopt;
  const auto command = decode_command(bytes);
  const auto step = command ? staged_step(*command) : std::nullopt;
  if (!step || !std::holds_alternative<StagedPiece>(*step)) return std::nullopt;
  return std::get<StagedPiece>(*step);
}

}  // namespace lockstep::wire
