// Streams need a real node, so tests of the handler must not reach them, except for an empty
// status. These definitions keep the linker from taking the real ones, which would bring the real
// Node along with the fake.
#include <cstdlib>
#include <utility>

#include "node/node.h"
#include "node/stream/streams.h"

namespace lockstep::node {

// NOLINTBEGIN(performance-unnecessary-value-param): the signatures are those of the real class.
// The script sees a forwarded request with the owner in front of its target.
void Node::forward_to(const NodeId& owner, wire::Forward request, Duration timeout, ForwardFn done,
                      std::shared_ptr<sql::Demand> demand) {
  request.target.insert(0, owner.value);
  forward(std::move(request), timeout, std::move(done), std::move(demand), ForwardLimit::silence);
}
// No function here reads a member, so the object is never constructed.
Streams& Node::streams() {
  static union Storage {
    Storage() : none() {}
    ~Storage() {}  // NOLINT(modernize-use-equals-default): that would be deleted.
    char none;
    Streams streams;
  } storage;
  return storage.streams;
}
void Node::set_stopping() {}
bool Streams::can_own() const {
  std::abort();
}
Result<StreamId> Streams::open(Owner /*owner*/, sql::StreamState /*state*/,
                               std::optional<StreamError> /*lost*/) {
  std::abort();
}
void Streams::close(StreamId /*id*/, std::string /*reason*/) {
  std::abort();
}
bool Streams::is_open(StreamId /*id*/) const {
  std::abort();
}
bool Streams::is_autocommit(StreamId /*id*/) const {
  std::abort();
}
const sql::StreamState& Streams::state(StreamId /*id*/) const {
  std::abort();
}
std::shared_ptr<ReadSession> Streams::new_read_session(
    bool /*wants_session_reads*/, std::optional<LogIndex> /*from_client*/) const {
  std::abort();
}
bool Streams::has_stored_outcomes(StreamId /*id*/) const {
  std::abort();
}
bool Streams::has_unsealed_commit(StreamId /*id*/) const {
  std::abort();
}
bool Streams::has_run_ahead(StreamId /*id*/) const {
  std::abort();
}
void Streams::begin_request(StreamId /*id*/, StreamRequest /*request*/) {
  std::abort();
}
void Streams::execute(StreamId /*id*/, std::string /*command*/, StatementFn /*done*/,
                      LookAheadFn /*look_ahead*/, std::shared_ptr<sql::ResultStream> /*parts*/) {
  std::abort();
}
bool Streams::has_used_writer(StreamId /*id*/) const {
  std::abort();
}
std::optional<wire::Stamp> Streams::last_stamp(StreamId /*id*/) const {
  std::abort();
}
std::optional<Ticket> Streams::ticket(StreamId /*id*/) const {
  std::abort();
}
std::optional<sql::SchemaVersion> Streams::schema_version(StreamId /*id*/) const {
  std::abort();
}
void Streams::describe(StreamId /*id*/, std::string /*command*/, StatementFn /*done*/) {
  std::abort();
}
void Streams::end_request(StreamId /*id*/, std::string /*response*/, RequestEndFn /*done*/) {
  std::abort();
}
std::optional<RequestEnd> Streams::try_end_request(StreamId /*id*/) {
  std::abort();
}
void Streams::find_key(StreamRequest /*request*/, std::optional<StreamId> /*fenced*/,
                       RequestEndFn /*done*/) {
  std::abort();
}
void Streams::serve_step(wire::Forward /*request*/, bool /*may_write*/,
                         std::shared_ptr<sql::Demand> /*demand*/,
                         std::move_only_function<void(wire::ForwardReply)> /*done*/) {
  std::abort();
}
StreamsStatus Streams::status() const {
  return {};
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace lockstep::node
