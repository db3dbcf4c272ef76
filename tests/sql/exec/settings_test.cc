// What the cluster has settled on comes with each command: the node's own flag decides nothing.
#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

std::string insert(int value, std::optional<bool> foreign_keys) {
  return command({"INSERT INTO child VALUES(" + std::to_string(value) + ")"},
                 {.foreign_keys = foreign_keys});
}

const std::vector<std::string> kCommands = {
    command({"CREATE TABLE parent(id INTEGER PRIMARY KEY)"}, {.foreign_keys = true}),
    command({"CREATE TABLE child(p INTEGER REFERENCES parent(id))"}, {.foreign_keys = true}),
    insert(1, true),
    insert(2, false),
    insert(3, true),
    command({"PRAGMA foreign_keys"}, {.kind = wire::CommandKind::request, .foreign_keys = true}),
    insert(4, false),
    // It destroys the batch's transaction, and the others are applied a second time.
    command({"INSERT OR ROLLBACK INTO parent VALUES(NULL),(1),(1)"}, {.foreign_keys = false}),
    insert(5, true),
};
const std::vector<std::string> kAnswers = {
    "(0,0)",
    "(0,0)",
    "!FOREIGN KEY constraint failed",
    "(1,1)",
    "!FOREIGN KEY constraint failed",
    "foreign_keys [] 1",
    "(2,1)",
    "!UNIQUE constraint failed: parent.id",
    "!FOREIGN KEY constraint failed",
};

TEST(Settings, foreign_keys_are_as_the_command_says) {
  std::optional<std::uint64_t> content;
  for (const bool flag : {false, true}) {
    Rig together({.foreign_keys = flag});
    EXPECT_EQ(together.batch(kCommands), kAnswers);
    Rig alone({.seed = 3, .foreign_keys = flag});
    for (std::size_t i = 0; i < kCommands.size(); ++i)
      EXPECT_EQ(alone.batch({kCommands[i]}).at(0), kAnswers[i]);
    EXPECT_EQ(alone.content(), together.content());
    EXPECT_EQ(content.value_or(alone.content()), alone.content());
    content = alone.content();
  }
}

TEST(Settings, a_command_that_does_not_say_it_takes_the_flag) {
  for (const bool flag : {false, true}) {
    Rig rig({.foreign_keys = flag});
    rig.batch({kCommands[0], kCommands[1]});
    const std::string expected = flag ? "!FOREIGN KEY constraint failed" : "(1,1)";
    EXPECT_EQ(rig.batch({insert(1, !flag), insert(2, std::nullopt)}).at(1), expected);
  }
}

TEST(Settings, reads_show_what_is_in_force) {
  Rig rig;
  EXPECT_EQ(rig.query({"PRAGMA foreign_keys"}, {.foreign_keys = true}), "foreign_keys [] 1");
  EXPECT_EQ(rig.query({"PRAGMA foreign_keys"}, {.foreign_keys = false}), "foreign_keys [] 0");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
