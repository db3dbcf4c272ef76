#include "sim/plan/message_pick.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "sim/check/history/history_text.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

// In the order of raft::Message::body.
constexpr std::array<std::string_view, 6> kRaftTypes{"vote",         "vote-reply",  "append",
                                                     "append-reply", "timeout-now", "image-offer"};
static_assert(kRaftTypes.size() == std::variant_size_v<decltype(raft::Message::body)>);

template <class Body>
bool is(const wire::FrameBody& body) {
  return std::holds_alternative<Body>(body);
}

struct OtherType {
  std::string_view name;
  bool (*fits)(const wire::FrameBody&);
};
constexpr auto kOtherTypes = std::to_array<OtherType>({
    {"forward", is<wire::Forward>},
    {"forward-reply", is<wire::ForwardReply>},
    {"read", is<wire::ReadAsk>},
    {"read-reply", is<wire::ReadReply>},
    {"join", is<wire::JoinAsk>},
    {"join-reply", is<wire::JoinReply>},
    {"image", is<wire::ImageAsk>},
    {"image-reply", is<wire::ImageReply>},
    {"settle", is<wire::SettleRequest>},
    {"settle-reply", is<wire::SettleReply>},
});

LogIndex index_of(const raft::Message& message) {
  if (const auto* append = std::get_if<raft::Append>(&message.body))
    return append->prev.index + append->count;
  if (const auto* reply = std::get_if<raft::AppendReply>(&message.body))
    return reply->success ? reply->match : reply->rejected;
  if (const auto* ask = std::get_if<raft::VoteAsk>(&message.body)) return ask->last.index;
  if (const auto* offer = std::get_if<raft::ImageOffer>(&message.body)) return offer->at.index;
  return {};
}

std::string_view type_of(const wire::FrameBody& body) {
  if (const auto* message = std::get_if<raft::Message>(&body))
    return kRaftTypes[message->body.index()];
  for (const OtherType& each : kOtherTypes)
    if (each.fits(body)) return each.name;
  return "";
}

}  // namespace

std::vector<std::string_view> message_types() {
  std::vector<std::string_view> types(kRaftTypes.begin(), kRaftTypes.end());
  for (const OtherType& each : kOtherTypes) types.push_back(each.name);
  return types;
}

std::string_view message_type(std::string_view frame) {
  const auto read = wire::decode_frame(frame);
  return read ? type_of(read->body) : "";
}

Status MessagePick::check() const {
  if (nth == 0) return fail(Errc::invalid, "the message number must be 1 or more");
  if (std::ranges::count(kRaftTypes, type) > 0) return {};
  if (std::ranges::count(kOtherTypes, type, &OtherType::name) == 0)
    return fail(Errc::invalid, fmt::format("unknown message type {}; expected one of: {}",
                                           json_string(type), fmt::join(message_types(), ", ")));
  if (term > 0 || index > 0)
    return fail(Errc::invalid, "a " + type + " message cannot be selected by term or index");
  return {};
}

std::optional<std::string> MessagePick::take(std::string_view frame) {
  if (nth == 0) return std::nullopt;
  const auto read = wire::decode_frame(frame);
  if (!read || type_of(read->body) != type) return std::nullopt;
  std::string told = type + " to " + read->to.value;
  if (const auto* message = std::get_if<raft::Message>(&read->body)) {
    const std::uint64_t at = index_of(*message).value;
    const bool in_term = term == 0 || term == message->term.value;
    if (!in_term || at < index) return std::nullopt;
    told += fmt::format(", term {}, index {}", message->term.value, at);
  }
  if (--nth > 0) return std::nullopt;
  return told;
}

}  // namespace lockstep::sim
