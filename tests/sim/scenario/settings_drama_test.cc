// Dramas of what a cluster has settled on: its log decides, whatever the nodes were told.
#include "tests/sim/support/member_drama.h"

namespace lockstep::sim {
namespace THIS_FILE {

class SettingsDrama : public MemberDrama {
 protected:
  // Three nodes of which only n1, the founder, was told to enforce foreign keys.
  void begin_with_odd_flags() {
    Swarm swarm = calm_swarm();
    swarm.nodes = 3;
    world.emplace(1, swarm);
    world->on_start = [](std::size_t machine, node::NodeOptions& options) {
      options.database.foreign_keys = machine == 0;
    };
    world->start();
    ASSERT_TRUE(converge(*world, seconds(30))) << violation();
    ASSERT_TRUE(set_up(*world, seconds(10))) << violation();
    ASSERT_EQ(run("CREATE TABLE parent(id INTEGER PRIMARY KEY)"), "");
    ASSERT_EQ(run("CREATE TABLE child(p INTEGER REFERENCES parent(id))"), "");
  }
  // The first statement's error; "" if it succeeded.
  std::string run(const std::string& sql) {
    const std::size_t machine = *world->leader();
    std::optional<std::string> error;
    wire::CommandWriter writer(wire::CommandKind::execute, false, false, {});
    writer.statement(sql);
    world->machine(machine).as_step([&](node::Node& node) {
      node.write(writer.take(), [&error](Result<node::Answer> answer) {
        if (!answer) {
          error = "not executed: " + answer.error().text;
          return;
        }
        const auto* failed = std::get_if<sql::SqlError>(&answer->result.statements.at(0).outcome);
        error = failed == nullptr ? "" : failed->text;
      });
    });
    EXPECT_TRUE(until([&] { return error.has_value(); }));
    return error.value_or("no answer");
  }
  void enforce(bool on) {
    std::optional<Status> done;
    world->machine(*world->leader()).as_step([&](node::Node& node) {
      node.change_settings({.foreign_keys = on},
                           [&done](Status status) { done = std::move(status); });
    });
    ASSERT_TRUE(until([&] { return done.has_value(); }));
    ASSERT_TRUE(*done) << done->error().text;
  }
};

TEST_F(SettingsDrama, foreign_keys_are_enforced_as_the_log_says_whoever_leads) {
  begin_with_odd_flags();
  for (const std::size_t leader : {0u, 1u, 2u, 0u}) {
    hand_over_to(leader);
    EXPECT_EQ(run("INSERT INTO child VALUES(1)"), "FOREIGN KEY constraint failed");
    ASSERT_TRUE(converge(*world, seconds(10))) << violation();
  }
  EXPECT_EQ(status(0).differs, "");
  EXPECT_TRUE(status(1).differs.contains("enforces foreign keys")) << status(1).differs;
  EXPECT_TRUE(status(1).differs.contains("started without -fk")) << status(1).differs;
}

// Also of entries that are applied anew after a restart, before and after the change.
TEST_F(SettingsDrama, a_change_counts_from_its_entry_on) {
  begin_with_odd_flags();
  hand_over_to(0);
  enforce(false);
  EXPECT_EQ(run("INSERT INTO child VALUES(1)"), "");
  enforce(true);
  EXPECT_EQ(run("INSERT INTO child VALUES(2)"), "FOREIGN KEY constraint failed");
  for (std::size_t i = 0; i < 3; ++i) world->crash(i, {}, milliseconds(20));
  ASSERT_TRUE(converge(*world, seconds(20))) << violation();
  EXPECT_TRUE(status(0).settings->foreign_keys);
  EXPECT_EQ(run("INSERT INTO child VALUES(3)"), "FOREIGN KEY constraint failed");
  ASSERT_TRUE(converge(*world, seconds(10))) << violation();
}

TEST_F(SettingsDrama, founders_with_other_settings_do_not_agree) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 2;
  swarm.expect = true;
  world.emplace(1, swarm);
  world->on_start = [](std::size_t machine, node::NodeOptions& options) {
    options.database.foreign_keys = machine == 0;
  };
  world->start();
  world->run_for(seconds(5));
  EXPECT_FALSE(world->leader());
  EXPECT_TRUE(status(0).waits_for.contains("different settings (-fk)")) << status(0).waits_for;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
