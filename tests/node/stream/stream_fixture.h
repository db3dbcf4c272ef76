// The fixture for scenarios about streams: a calm simulated cluster with the table t(k, v), and
// functions that send one request on a stream and return the reply as text. The leader owns the
// streams, unless a test sets `owner_`.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/stream/streams.h"
#include "tests/sim/support/write_drama.h"

namespace lockstep::sim {

class StreamScenario : public WriteDrama {
 protected:
  using Pending = std::shared_ptr<std::optional<std::string>>;

  void begin_streams(const node::StreamOptions& options = {}, Swarm swarm = with_small_entries()) {
    swarm.node.streams = options;
    begin_with_table(swarm);
    ASSERT_EQ(outcome(send(leader_, "CREATE TABLE t(k INTEGER PRIMARY KEY, v Text)")), "ok");
    ASSERT_EQ(outcome(send(leader_, "INSERT INTO t VALUES(1,'a'),(2,'b')")), "ok");
  }
  void TearDown() override { EXPECT_EQ(violation(), ""); }

  void set_concurrent() {
    const auto response = world->ask(leader_, {.method = "POST",
                                               .target = "/settings",
                                               .headers = {},
                                               .body = R"({"concurrent_transactions":true})"});
    ASSERT_TRUE(response && response->status == 200) << (response ? response->body : "no response");
  }
  node::StreamsStatus status_of(std::size_t machine) {
    node::StreamsStatus status;
    world->machine(machine).as_step([&](node::Node& node) { status = node.streams().status(); });
    return status;
  }
  const node::Streams& streams() {
    const node::Streams* found = nullptr;
    with_streams([&](node::Streams& all) { found = &all; });
    return *found;
  }
  template <class Step>
  void with_streams(Step step) {
    world->machine(owner_.value_or(leader_)).as_step([&](node::Node& node) {
      step(node.streams());
    });
  }
  node::StreamId open() {
    node::StreamId id = 0;
    with_streams([&](node::Streams& all) { id = all.open({.user = "ada"}).value(); });
    return id;
  }

  // The replies to the statements are joined by " | ". That is also the response stored with `key`.
  Pending start(node::StreamId id, std::vector<std::string> statements, std::string key = "",
                std::shared_ptr<sql::Demand> client = nullptr) {
    Pending pending = std::make_shared<Pending::element_type>();
    with_streams([&](node::Streams& all) {
      if (!all.is_open(id)) {
        *pending = "no stream";
        return;
      }
      node::StreamRequest request{.client = client, .may_write = may_write_};
      if (!key.empty()) request.key = {.key = key, .digest = hash64(statements.back())};
      all.begin_request(id, std::move(request));
      next(all, id, statements, "", pending);
    });
    return pending;
  }
  std::string wait(const Pending& pending) {
    return until([&] { return pending->has_value(); }, seconds(30)) ? **pending : "no reply";
  }
  std::string run(node::StreamId id, const std::string& sql) { return wait(start(id, {sql})); }
  std::string run_all(node::StreamId id, std::vector<std::string> sql, std::string key = "") {
    return wait(start(id, std::move(sql), std::move(key)));
  }
  std::string values() { return run(open(), "SELECT v FROM t ORDER BY k"); }

  std::string find_key(const std::string& key, const std::string& last_statement,
                       std::optional<node::StreamId> fenced = {}) {
    Pending pending = std::make_shared<Pending::element_type>();
    with_streams([&](node::Streams& all) {
      all.find_key(
          {.key = {{.key = key, .digest = hash64(last_statement)}}}, fenced,
          [pending](const node::RequestEnd& end) { *pending = text_of(end, "not found"); });
    });
    return wait(pending);
  }

  static std::string command_of(const std::string& sql) {
    wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
    writer.statement(sql);
    return writer.take();
  }

  std::optional<std::size_t> owner_;
  bool may_write_ = true;

 private:
  static std::string text_of(const node::StreamError& error) {
    constexpr const char* kKinds[] = {"sql",      "busy",         "conflict", "timed_out",
                                      "aborted",  "unknown",      "closed",   "key_taken",
                                      "repeated", "claim_refused"};
    const std::string kind = kKinds[static_cast<std::size_t>(error.kind)];
    return error.kind == node::StreamError::Kind::sql ? "sql: " + error.text : kind;
  }
  static std::string text_of(const node::RequestEnd& end, const std::string& otherwise) {
    if (!end) return "request " + text_of(end.error());
    return *end ? "stored: " + (*end)->bytes : otherwise;
  }
  static std::string text_of(const node::StatementReply& reply) {
    if (!reply) return text_of(reply.error());
    const auto* rows = std::get_if<sql::Rows>(&reply->result.outcome);
    if (rows == nullptr) return "ok";
    std::string text;
    for (const sql::Cell& cell : rows->cells) {
      if (!text.empty()) text += ',';
      const auto* number = std::get_if<std::int64_t>(&cell);
      text += number != nullptr ? std::to_string(*number) : std::get<std::string>(cell);
    }
    return text;
  }
  static void next(node::Streams& all, node::StreamId id, std::vector<std::string> rest,
                   const std::string& replies, const Pending& pending) {
    if (rest.empty())
      return all.end_request(
          id, replies, [=](const node::RequestEnd& end) { *pending = text_of(end, replies); });
    const std::string command = command_of(rest.front());
    rest.erase(rest.begin());
    all.execute(
        id, command,
        [=, &all](const node::StatementReply& reply) {
          next(all, id, rest, replies + (replies.empty() ? "" : " | ") + text_of(reply), pending);
        },
        [rest](const node::LookAhead& wanted) {
          std::vector<std::string> commands;
          for (const std::string& sql : rest)
            if (commands.size() < wanted.statements_max) commands.push_back(command_of(sql));
          return commands;
        });
  }
};

}  // namespace lockstep::sim
