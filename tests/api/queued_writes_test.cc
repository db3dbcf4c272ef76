// POST /db/execute?queue and GET /db/queue: what clients are told, and how batches get to the
// leader.
#include "api/db/queued_writes.h"

#include "handler_fixture.h"
#include "sql/answer_codec.h"
#include "wire/joined_command.h"

namespace lockstep::api {
namespace THIS_FILE {

constexpr char kFirst[] = "1700000000000000001";

class QueuedWrites : public HandlerTest {
 protected:
  void begin(Standing standing, WriteQueue::Options options = {}) {
    options.name = "q";
    queue_ = std::make_shared<WriteQueue>(std::move(options));
    start(standing);
  }
  std::string queued(const std::string& parameters, const std::string& body = R"(["A"])") {
    const Response response = post("/db/execute?queue" + parameters, body);
    return std::to_string(response.status) + " " + response.body;
  }
  void let_go() { turns_.run_for(milliseconds(50)); }
  // A batch as another node sends it.
  static std::string batch(const std::string& key = wire::numbered_key("other", 1)) {
    wire::CommandWriter writer(wire::CommandKind::execute, true, true, {});
    writer.key(key);
    writer.statement("A");
    return writer.take();
  }
};

TEST_F(QueuedWrites, are_answered_before_they_are_written) {
  begin(Standing::leader);
  EXPECT_EQ(queued(""), std::string(R"(200 {"results":[],"sequence_number":)") + kFirst + "}");
  EXPECT_TRUE(script_.calls.empty());
  queued("", R"(["B"])");
  let_go();
  EXPECT_EQ(script_.calls, Strings{"write"});
  ASSERT_EQ(script_.commands.at(0).statements.size(), 2u);
  EXPECT_TRUE(script_.commands[0].transaction);
}

TEST_F(QueuedWrites, who_waits_is_told_which_entry_did_it) {
  begin(Standing::leader);
  const std::string begins = std::string(R"(200 {"results":[],"sequence_number":)") + kFirst;
  EXPECT_EQ(queued("&wait&raft_index"), begins + R"(,"raft_index":7})");
  EXPECT_EQ(queued("&wait&timings").find(R"(200 {"results":[],"time":0.05,"sequence_number":1)"),
            0u);
  sql::CommandResult failed;
  failed.statements.push_back(sql::error_result("no such table: \"A\"", false));
  script_.answers.emplace_back(node::Answer{failed, {8}});
  const std::string told = queued("&wait&raft_index");
  EXPECT_NE(told.find(R"(,"raft_index":8,"errors":1,"first_error":"no such table: \"A\""})"),
            std::string::npos)
      << told;
}

// rqlite's own tests compare the whole answer.
TEST_F(QueuedWrites, the_entry_is_told_to_who_asks_for_it) {
  begin(Standing::leader);
  EXPECT_EQ(queued("&wait"), std::string(R"(200 {"results":[],"sequence_number":)") + kFirst + "}");
}

TEST_F(QueuedWrites, nobody_waits_for_longer_than_he_says) {
  begin(Standing::leader);
  script_.hold_answers = true;
  EXPECT_EQ(queued("&wait&timeout=1s"), "408 queue wait timeout\n");
  EXPECT_EQ(queue_->status().requests, 1u);
  ASSERT_EQ(script_.held.size(), 1u);
  script_.held.front()(node::Answer{{}, {5}});
  EXPECT_EQ(queue_->status().written, 1u);
}

TEST_F(QueuedWrites, bodies_are_json_and_ask_for_something) {
  begin(Standing::leader);
  EXPECT_EQ(queued("", "[]"), "400 no statements\n");
  EXPECT_EQ(queued("", "x"), "400 invalid JSON body\n");
  EXPECT_EQ(queued("&wait", "x"), "400 invalid JSON body\n");
  EXPECT_EQ(send("POST", "/db/execute?queue", "A", {{"content-type", "text/plain"}})->status, 400u);
  EXPECT_EQ(send("POST", "/db/execute?queue", R"(["A"])", {{"idempotency-key", "k"}})->body,
            "Idempotency-Key cannot be used with queued writes; remove the header or ?queue\n");
  EXPECT_EQ(queue_->status().taken, 0u);
}

TEST_F(QueuedWrites, who_waits_with_nothing_waits_for_those_before) {
  begin(Standing::leader, {.timeout = Duration::zero()});
  queued("");
  EXPECT_EQ(queued("&wait&raft_index", "[]"),
            R"(200 {"results":[],"sequence_number":1700000000000000002,"raft_index":7})");
  EXPECT_EQ(script_.calls, Strings{"write"});
}

TEST_F(QueuedWrites, need_a_leader_unless_told_otherwise) {
  begin(Standing::leaderless);
  EXPECT_EQ(queued(""), "503 leader not found\n");
  EXPECT_EQ(queued("&noleader").substr(0, 3), "200");
  EXPECT_EQ(queue_->status().requests, 1u);
}

TEST_F(QueuedWrites, who_finds_no_room_waits_for_it) {
  begin(Standing::leader, {.capacity = 1, .batch_size = 1});
  script_.hold_answers = true;
  queued("");
  let_go();
  queued("");
  EXPECT_EQ(
      queued("&timeout=100ms"),
      "503 the write queue is full: 1 requests are queued (-write-queue-capacity); retry later\n");
  turns_.at(clock_.now() + milliseconds(20), [this] {
    auto done = std::move(script_.held.front());
    script_.held.erase(script_.held.begin());
    done(node::Answer{{}, {5}});
  });
  EXPECT_EQ(queued("&timeout=100ms").substr(0, 3), "200");
}

TEST_F(QueuedWrites, go_to_the_leader_as_one_command) {
  begin(Standing::follower);
  sql::CommandResult one;
  one.statements.push_back({.outcome = sql::Counters{5, 1}, .time = {}});
  Encoder body;
  body.u64(31);
  body.string(sql::encode_errors(one));
  reply_once(does_not_lead());
  wire::ForwardReply later;
  later.status = 503;
  later.body = "too many writes are waiting\n";
  reply_once(later);
  wire::ForwardReply done;
  done.status = 200;
  done.body = body.take();
  reply_once(done);
  EXPECT_NE(queued("&wait&raft_index").find(R"("raft_index":31})"), std::string::npos);
  EXPECT_EQ(script_.calls, Strings(3, "forward POST /db/queue"));
  EXPECT_EQ(queue_->status().retries, 2u);
}

TEST_F(QueuedWrites, a_follower_learns_from_the_fence_that_its_stopped_batch_was_applied) {
  begin(Standing::follower);
  const auto reply_with = [this](std::uint64_t index, const sql::CommandResult& result) {
    Encoder body;
    body.u64(index);
    body.string(sql::encode_errors(result));
    wire::ForwardReply reply;
    reply.status = 200;
    reply.body = body.take();
    reply_once(reply);
  };
  wire::ForwardReply stopped;
  stopped.status = 409;
  stopped.body = "the write was cancelled";
  reply_once(stopped);
  sql::CommandResult taken;
  // This is the text that release 0.3.0 sends.
  taken.error = "the Idempotency-Key was already used for a different request";
  reply_with(40, taken);
  sql::CommandResult stored;
  stored.statements.resize(1);
  reply_with(31, stored);
  EXPECT_NE(queued("&wait&raft_index").find(R"("raft_index":31})"), std::string::npos);
  EXPECT_EQ(script_.calls, Strings(3, "forward POST /db/queue"));
  EXPECT_EQ(queue_->status().failed, 0U);
}

TEST_F(QueuedWrites, of_others_are_carried_out_by_the_leader) {
  begin(Standing::leader);
  const wire::ForwardReply reply = forwarded("POST", "/db/queue", batch());
  EXPECT_EQ(reply.status, 200u);
  EXPECT_EQ(script_.calls, Strings{"write"});
  EXPECT_EQ(script_.commands.at(0).key, wire::numbered_key("other", 1));
  Decoder in(reply.body);
  EXPECT_EQ(in.u64(), 7u);
  EXPECT_TRUE(sql::decode_answer(in.string()));
  for (const std::string& bad : {batch("a client's"), batch() + "x", std::string()})
    EXPECT_EQ(forwarded("POST", "/db/queue", bad).status, 400u);
  EXPECT_EQ(post("/db/queue", batch()).status, 405u) << "a client is no node";
  EXPECT_EQ(script_.calls.size(), 1u);
  begin(Standing::follower);
  EXPECT_TRUE(forwarded("POST", "/db/queue", batch()).not_leader);
}

TEST_F(QueuedWrites, are_shown_with_what_failed) {
  begin(Standing::leader, {.capacity = 9, .batch_size = 4});
  sql::CommandResult failed;
  failed.error = "disallowed pragma";
  script_.answers.emplace_back(node::Answer{failed, {8}});
  queued("&wait");
  EXPECT_EQ(get("/db/queue").body,
            std::string(R"({"batch_size":4,"batches":1,"bytes":0,"bytes_max":67108864,"failed":1,)"
                        R"("max_size":9,"retries":0,"sequence_number":)") +
                kFirst +
                R"(,"size":0,"timeout":"50ms","transaction":false,"waits_for":"","written":1,)"
                R"("failures":[{"sequence_number":)" +
                kFirst + R"(,"raft_index":8,"errors":1,"first_error":"disallowed pragma"}]})");
  EXPECT_NE(get("/metrics").body.find("\nlockstep_queue_failed_total 1\n"), std::string::npos);
  EXPECT_NE(get("/debug/vars").body.find(R"("queued_executions":1,)"), std::string::npos);
}

TEST_F(QueuedWrites, are_refused_when_the_node_is_about_to_stop) {
  begin(Standing::leader);
  queue_->close([] {});
  EXPECT_EQ(queued(""), "503 this node is shutting down; send the request to another node\n");
}

TEST_F(QueuedWrites, who_waits_is_answered_when_the_node_goes) {
  begin(Standing::leader);
  std::optional<Response> got;
  handler_->handle(
      {.method = "POST", .target = "/db/execute?queue&wait", .headers = {}, .body = R"(["A"])"},
      Responder([&got](Response response) { got = std::move(response); }));
  EXPECT_FALSE(got);
  handler_.reset();
  ASSERT_TRUE(got);
  EXPECT_EQ(got->status, 503u);
  EXPECT_EQ(queue_->status().requests, 1u) << "it is written when a node is there again";
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
