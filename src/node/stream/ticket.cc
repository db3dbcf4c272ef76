#include "node/stream/ticket.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <charconv>
#include <cstddef>

namespace lockstep::node {
namespace {

constexpr std::string_view kTicketFormat = "1.";

template <std::size_t Count>
std::string dotted_text(const std::array<std::uint64_t, Count>& numbers) {
  return fmt::format("{}{:x}", kTicketFormat, fmt::join(numbers, "."));
}

template <std::size_t Count>
std::optional<std::array<std::uint64_t, Count>> dotted_numbers(std::string_view text) {
  if (!text.starts_with(kTicketFormat)) return std::nullopt;
  std::array<std::uint64_t, Count> numbers{};
  const char* next = text.data() + kTicketFormat.size() - 1;
  const char* const end = text.data() + text.size();
  for (std::uint64_t& number : numbers) {
    if (next == end || *next != '.') return std::nullopt;
    const auto parsed = std::from_chars(next + 1, end, number, 16);
    if (parsed.ec != std::errc()) return std::nullopt;
    next = parsed.ptr;
  }
  return next == end ? std::optional(numbers) : std::nullopt;
}

}  // namespace

std::string encode_ticket(const Ticket& ticket) {
  return dotted_text<4>({ticket.stream, ticket.owner, ticket.term.value, ticket.index.value});
}

std::optional<Ticket> decode_ticket(std::string_view text) {
  const auto numbers = dotted_numbers<4>(text);
  if (!numbers) return std::nullopt;
  const auto [stream, owner, term, index] = *numbers;
  return Ticket{.stream = stream, .owner = owner, .term = Term{term}, .index = LogIndex{index}};
}

std::string encode_stamp(const wire::Stamp& stamp) {
  return dotted_text<3>(
      {static_cast<std::uint64_t>(stamp.now.unix_ms), stamp.seed.low, stamp.seed.high});
}

std::optional<wire::Stamp> decode_stamp(std::string_view text) {
  const auto numbers = dotted_numbers<3>(text);
  if (!numbers) return std::nullopt;
  const auto [unix_ms, low, high] = *numbers;
  return wire::Stamp{.now = {static_cast<std::int64_t>(unix_ms)}, .seed = {low, high}};
}

}  // namespace lockstep::node
