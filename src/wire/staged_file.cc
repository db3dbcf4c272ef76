#include "wire/staged_file.h"

#include "wire/compression.h"
#include "wire/joined_command.h"

namespace lockstep::wire {
namespace {

constexpr std::string_view kPiece = "piece";
constexpr std::string_view kLoad = "load";
constexpr std::string_view kDrop = "drop";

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
    out.key(numbered_key(file.load, 1));
    out.statement(kLoad);
    out.parameter("", file.load);
    number(file.bytes);
    number(file.hash);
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
  } else if (statement.sql == kLoad) {
    StagedFile file{.load = load};
    file.bytes = in.number();
    file.hash = in.number();
    step = file;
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
