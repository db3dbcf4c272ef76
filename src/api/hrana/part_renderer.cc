#include "api/hrana/part_renderer.h"

#include <utility>

#include "api/hrana/results.h"
#include "base/check.h"
#include "base/instruments.h"
#include "base/utf8.h"

namespace lockstep::api::hrana {
namespace {

// A slice is a quarter of this, and must hold the longest character of UTF-8.
constexpr Tunable<std::size_t> kPartPieceBytes{"hrana_part_chunk_bytes", 256U << 10U};

}  // namespace

std::string PartRenderer::next_piece() {
  const std::size_t piece_bytes = kPartPieceBytes();
  const std::size_t slice_bytes = piece_bytes / 4;
  CHECK(!at_end_ && slice_bytes >= 4);
  std::string out;
  out.reserve(piece_bytes + (2 * slice_bytes));
  while (!at_end_ && out.size() < piece_bytes) {
    if (!unwritten_.empty()) {
      append_slice(out, slice_bytes);
    } else if (cells_begun_ < rows_.cells.size()) {
      begin_cell(out, slice_bytes);
    } else {
      out += rows_.cells.empty() ? "[]\n" : "]]\n";
      at_end_ = true;
    }
  }
  return out;
}

void PartRenderer::begin_cell(std::string& out, std::size_t slice_bytes) {
  using namespace std::string_view_literals;
  if (column_ > 0)
    out += ',';
  else
    out += cells_begun_ == 0 ? "[["sv : "],["sv;
  if (++column_ == rows_.columns.size()) column_ = 0;
  const sql::Cell& cell = rows_.cells[cells_begun_++];
  const auto* const text = std::get_if<std::string>(&cell);
  const auto* const blob = std::get_if<sql::Bytes>(&cell);
  if (text != nullptr && text->size() > slice_bytes) {
    out += R"({"type":"text","value":")";
    form_ = ValueForm::text;
    unwritten_ = *text;
    if (has_exact_text_ && !is_valid_utf8(*text)) exact_bytes_ = *text;
  } else if (blob != nullptr && blob->value.size() > slice_bytes) {
    out += R"({"type":"blob","base64":")";
    form_ = ValueForm::base64;
    unwritten_ = blob->value;
  } else {
    append_typed_value(out, cell, has_exact_text_);
  }
}

void PartRenderer::append_slice(std::string& out, std::size_t slice_bytes) {
  const std::size_t size = piece_length(unwritten_, slice_bytes, form_);
  append_piece(out, unwritten_.substr(0, size), form_);
  unwritten_.remove_prefix(size);
  if (!unwritten_.empty()) return;
  while (form_ == ValueForm::base64 && out.back() == '=') out.pop_back();
  unwritten_ = std::exchange(exact_bytes_, {});
  form_ = ValueForm::base64;
  out += unwritten_.empty() ? R"("})" : R"(","base64":")";
}

}  // namespace lockstep::api::hrana
