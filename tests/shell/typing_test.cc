// What helps at a terminal: completion, history, progress.
#include <sys/stat.h>

#include "shell/completion.h"
#include "shell/history.h"
#include "shell/output/progress.h"
#include "tests/shell/shell_world.h"

namespace lockstep::shell {
namespace THIS_FILE {

using Words = std::vector<std::string>;

const Names kNames = {
    {"foo", {"id", "name"}}, {"format x", {"id", "select me"}}, {"users", {"email"}}};

TEST(Completion, offers_keywords_tables_and_columns) {
  EXPECT_EQ(complete("SEL", kNames).candidates, (Words{"\"select me\"", "SELECT"}));
  EXPECT_EQ(complete("sel", kNames).candidates, (Words{"\"select me\"", "select"}));
  EXPECT_EQ(complete("SELECT * FROM fo", kNames).candidates,
            (Words{"\"format x\"", "following", "foo", "for", "foreign"}));
  EXPECT_EQ(complete("SELECT * FROM fo", kNames).begin, 14U);
  EXPECT_EQ(complete("SELECT foo.", kNames).candidates, (Words{"id", "name"}));
  EXPECT_EQ(complete("SELECT foo.n", kNames).candidates, Words{"name"});
  EXPECT_EQ(complete("SELECT 'fo", kNames).candidates, Words{});
  EXPECT_EQ(complete("SELECT 'x' || na", kNames).candidates, (Words{"name", "natural"}));
}

TEST(Completion, offers_commands_and_their_arguments) {
  EXPECT_EQ(complete(".ta", kNames).candidates, Words{".tables"});
  EXPECT_EQ(complete(".mode b", kNames).candidates, Words{"box"});
  EXPECT_EQ(complete(".timer o", kNames).candidates, (Words{"on", "off"}));
  EXPECT_EQ(complete(".schema u", kNames).candidates, Words{"users"});
  EXPECT_TRUE(complete(".read x", kNames).is_file);
  EXPECT_EQ(complete(".read x", kNames).begin, 6U);
  EXPECT_EQ(complete(".nonsense x", kNames).candidates, Words{});
  EXPECT_EQ(common_beginning({"select", "set", "self"}), "se");
}

TEST(History, is_kept_over_runs_and_bounded) {
  const Folder folder;
  const std::string path = folder.file("a/b/history");
  {
    History history(path, 3);
    EXPECT_TRUE(history.add("SELECT 1;"));
    EXPECT_FALSE(history.add("SELECT 1;"));
    EXPECT_FALSE(history.add(" SELECT 'secret';"));
    EXPECT_TRUE(history.add("SELECT\n'\\n';"));
  }
  struct stat about{};
  ASSERT_EQ(::stat(path.c_str(), &about), 0);
  EXPECT_EQ(about.st_mode & 0777, 0600U);
  History again(path, 3);
  EXPECT_EQ(again.entries(), (Words{"SELECT 1;", "SELECT\n'\\n';"}));
  for (int i = 0; i < 9; ++i) again.add(std::to_string(i));
  EXPECT_EQ(History(path, 3).entries(), (Words{"6", "7", "8"}));
  EXPECT_EQ(Folder::read(path), "6\n7\n8\n");  // It was shortened.
  ASSERT_EQ(::stat(path.c_str(), &about), 0);
  EXPECT_EQ(about.st_mode & 0777, 0600U);
  History none(folder.file("none"), 0);
  EXPECT_FALSE(none.add("x"));
  EXPECT_FALSE(folder.has("none"));
}

TEST(Progress, tells_how_far_it_is) {
  EXPECT_EQ(progress_line("dump", 3 << 20, 0, 2), "dump  3.0 MiB, 1.5 MiB/s");
  EXPECT_EQ(progress_line("backup", 50, 200, 0), "backup  25% of 200 B");
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
