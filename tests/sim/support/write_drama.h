// The fixture for scenarios about the leader's executor. It sends writes without waiting for their
// results, and makes entries so small that a write of 2 MB becomes a run of more than 100.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/support/storage_drama.h"
#include "wire/command.h"

namespace lockstep::sim {

class WriteDrama : public StorageDrama {
 protected:
  using Reply = std::shared_ptr<std::optional<Result<node::Answer>>>;

  static constexpr const char* kSmall = "INSERT INTO big(b) VALUES('small')";
  static constexpr const char* kLarge =
      "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c LIMIT 2000) "
      "INSERT INTO big(b) SELECT randomblob(1000) FROM c";
  // It inserts ten rows, and then computes for ever.
  static constexpr const char* kEndless =
      "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c) "
      "INSERT INTO big(b) SELECT x FROM c WHERE x <= 10";

  static Swarm with_small_entries(std::size_t nodes = 3) {
    Swarm swarm = calm_swarm();
    swarm.nodes = nodes;
    swarm.node.database.entry_pages = 4;
    swarm.node.database.overlay_pages = 16;
    return swarm;
  }
  void begin_with_table(const Swarm& swarm = with_small_entries(), std::uint64_t seed = 1) {
    begin(swarm, seed);
    leader_ = world->leader().value();
    ASSERT_EQ(outcome(send(leader_, "CREATE TABLE big(id INTEGER PRIMARY KEY, b)")), "ok");
    ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  }

  Reply send(std::size_t machine, const std::string& sql, const std::string& key = "",
             std::shared_ptr<sql::Demand> client = nullptr) {
    wire::CommandWriter writer(wire::CommandKind::execute, false, false, {});
    if (!key.empty()) writer.key(key);
    writer.statement(sql);
    Reply reply = std::make_shared<Reply::element_type>();
    world->machine(machine).as_step([=, command = writer.take()](node::Node& node) {
      node.write(
          command, [reply](Result<node::Answer> answer) { *reply = std::move(answer); }, client);
    });
    return reply;
  }
  // Waits for the reply. Returns "ok", "SQL error: ...", "failed: ..." or "no reply".
  std::string outcome(const Reply& reply, Duration bound = seconds(20)) {
    if (!until([&] { return reply->has_value(); }, bound)) return "no reply" + violation();
    if (!**reply) return "failed: " + (*reply)->error().text;
    const sql::CommandResult& result = (**reply)->result;
    if (!result.error.empty()) return "SQL error: " + result.error;
    const auto* error = std::get_if<sql::SqlError>(&result.statements.at(0).outcome);
    return error == nullptr ? "ok" : "SQL error: " + error->text;
  }
  static LogIndex index_of(const Reply& reply) { return reply->value().value().raft_index; }

  // Sends kLarge, and returns when the leader has applied 10 entries of its run.
  Reply begin_run(const std::string& key = "") {
    const LogIndex before = core(leader_).last_index();
    Reply reply = send(leader_, kLarge, key);
    EXPECT_TRUE(until([&] { return world->machine(leader_).node().applied() >= before + 10; }));
    EXPECT_EQ(world->machine(leader_).node().writes().size(), 1u) << "the run has ended";
    return reply;
  }
  // Sends kEndless, and returns when it has run for 200 ms.
  Reply begin_endless(const std::string& key = "", std::shared_ptr<sql::Demand> client = nullptr) {
    Reply reply = send(leader_, kEndless, key, std::move(client));
    world->run_for(milliseconds(200));
    EXPECT_FALSE(reply->has_value()) << outcome(reply);
    return reply;
  }

  // The number of rows in table `big` that a reader on this machine sees now.
  std::string rows(std::size_t machine) {
    const auto response = world->ask(machine, {.method = "POST",
                                               .target = "/db/query?level=none",
                                               .headers = {},
                                               .body = R"(["SELECT count(*) FROM big"])"});
    if (!response) return "no response";
    const std::size_t at = response->body.find("[[");
    if (at == std::string::npos) return response->body;
    return response->body.substr(at + 2, response->body.find("]]") - at - 2);
  }
  void expect_rows_everywhere(int count) {
    ASSERT_TRUE(converge(*world, seconds(30))) << world->progress_text() << violation();
    for (std::size_t i = 0; i < world->size(); ++i) EXPECT_EQ(rows(i), std::to_string(count)) << i;
    EXPECT_EQ(violation(), "");
  }
  void isolate(std::size_t machine) { world->network().split(std::uint64_t{1} << machine); }

  std::size_t leader_ = 0;
};

}  // namespace lockstep::sim
