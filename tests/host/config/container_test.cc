#include "host/config/container.h"

#include <gtest/gtest.h>

#include <map>

namespace lockstep::host {
namespace THIS_FILE {

using Variables = std::map<std::string, std::string>;

Result<Container> container_of(const Variables& variables,
                               std::span<const std::string_view> arguments = {}) {
  return read_container(
      [&variables](const char* name) {
        const auto it = variables.find(name);
        return it == variables.end() ? std::nullopt : std::optional(it->second);
      },
      {"n1", "n1.lockstep.svc", {"/lockstep/file/data", "two volumes"}}, arguments);
}

// As the main does: the container's flags first.
Result<CommandLine> line_of(const Variables& variables, std::vector<std::string_view> arguments) {
  const auto container = container_of(variables, arguments);
  if (!container) return std::unexpected(container.error());
  arguments.insert(arguments.begin(), container->flags.begin(), container->flags.end());
  return parse_command_line(arguments, container->fallback);
}

TEST(Container, without_a_word_a_node_is_reached_by_its_machines_name) {
  const auto line = line_of({}, {});
  ASSERT_TRUE(line) << line.error().text;
  EXPECT_EQ(line->config.node_id, "n1");
  EXPECT_EQ(line->config.http_addr, "0.0.0.0:4001");
  EXPECT_EQ(line->config.http_adv_addr, "n1.lockstep.svc:4001");
  EXPECT_EQ(line->config.raft_adv_addr, "n1.lockstep.svc:4002");
  EXPECT_EQ(line->config.data_folder, "/lockstep/file/data");
}

TEST(Container, variables_stand_for_flags) {
  const auto line = line_of({{"NODE_ID", "a"},
                             {"HTTP_ADDR", "0.0.0.0:80"},
                             {"HTTP_ADV_ADDR", "a.example:8080"},
                             {"RAFT_ADDR", "10.0.0.1:81"},
                             {"DATA_DIR", "/rqlite/file/data"},
                             {"ENABLE_FK", "true"}},
                            {});
  ASSERT_TRUE(line) << line.error().text;
  EXPECT_EQ(line->config.node_id, "a");
  EXPECT_EQ(line->config.http_adv_addr, "a.example:8080");
  EXPECT_EQ(line->config.raft_adv_addr, "") << "an address that others can reach is its own";
  EXPECT_EQ(line->config.data_folder, "/rqlite/file/data");
  EXPECT_TRUE(line->config.foreign_keys);
}

TEST(Container, the_command_line_wins) {
  const auto line = line_of({{"NODE_ID", "a"}, {"DATA_DIR", "d"}},
                            {"-node-id", "b", "-http-addr=0.0.0.0:80", "e"});
  ASSERT_TRUE(line) << line.error().text;
  EXPECT_EQ(line->config.node_id, "b");
  EXPECT_EQ(line->config.http_adv_addr, "n1.lockstep.svc:80");
  EXPECT_EQ(line->config.data_folder, "e");
}

TEST(Container, a_delay_is_in_seconds_unless_it_says_otherwise) {
  EXPECT_EQ(container_of({})->start_delay, Duration{});
  EXPECT_EQ(container_of({{"START_DELAY", "5"}})->start_delay, seconds(5));
  EXPECT_EQ(container_of({{"START_DELAY", "20ms"}})->start_delay, milliseconds(20));
  EXPECT_FALSE(container_of({{"START_DELAY", "soon"}}));
}

TEST(Container, a_delay_may_be_written_as_for_sleep) {
  const std::map<std::string, Duration> delays{
      {"0.5", milliseconds(500)}, {".25", milliseconds(250)}, {"2.", seconds(2)},
      {"1e1", seconds(10)},       {"1.5m", seconds(90)},      {"0.5d", seconds(43200)}};
  for (const auto& [text, delay] : delays)
    EXPECT_EQ(container_of({{"START_DELAY", text}}).value().start_delay, delay) << text;
  for (const char* text : {"-1", "inf", "nan", "1e30", "1y", "1,5"})
    EXPECT_FALSE(container_of({{"START_DELAY", text}})) << text;
}

TEST(Container, any_enable_fk_but_false_turns_foreign_keys_on) {
  struct Case {
    const char* value;
    bool enabled;
    std::size_t warnings;
  };
  for (const Case& each : {Case{"", false, 0},
                           {"true", true, 0},
                           {"1", true, 0},
                           {"YES", true, 0},
                           {"no", true, 1},
                           {"false", false, 1},
                           {"0", false, 1}}) {
    const Variables variables{{"ENABLE_FK", each.value}};
    EXPECT_EQ(line_of(variables, {}).value().config.foreign_keys, each.enabled) << each.value;
    EXPECT_EQ(container_of(variables)->launch.warnings.size(), each.warnings) << each.value;
  }
  EXPECT_FALSE(line_of({{"ENABLE_FK", "yes"}}, {"-fk=false"}).value().config.foreign_keys);
}

TEST(Container, data_dir_silences_the_warning_about_the_default_directory) {
  EXPECT_EQ(container_of({})->data_warning, "two volumes");
  EXPECT_EQ(container_of({{"DATA_DIR", "d"}})->data_warning, "");
}

TEST(Container, an_empty_variable_does_not_silently_select_a_harmful_default) {
  EXPECT_FALSE(container_of({{"HTTP_ADDR", ""}}));
  EXPECT_FALSE(container_of({{"RAFT_ADDR", ""}}));
  EXPECT_TRUE(line_of({{"HTTP_ADDR", ""}, {"NODE_ID", ""}, {"HTTP_ADV_ADDR", ""}},
                      {"-http-addr=localhost:1"}));
  EXPECT_TRUE(container_of({{"DATA_DIR", ""}})->data_doubt.contains("DATA_DIR is empty"));
  EXPECT_EQ(container_of({})->data_doubt, "");
}

TEST(Container, an_error_names_the_variable_only_if_it_set_the_flag) {
  const Variables variables{{"HTTP_ADDR", "x"}};
  const std::string error = "flag -http-addr: wrong";
  EXPECT_EQ(container_of(variables)->launch.name_variable(error), "HTTP_ADDR: " + error);
  const std::vector<std::string_view> arguments{"--http-addr=y"};
  EXPECT_EQ(container_of(variables, arguments)->launch.name_variable(error), error);
}

TEST(Container, the_extension_variables_become_the_flag_and_exclude_it) {
  const Variables variables{{"SQLITE_EXTENSIONS", "icu, misc"},
                            {"CUSTOM_SQLITE_EXTENSIONS_PATH", "/x"}};
  EXPECT_EQ(container_of(variables)->flags.back(),
            "-extensions-path=/opt/extensions/icu.zip,/opt/extensions/misc.zip,/x");
  const std::vector<std::string_view> arguments{"-extensions-path=/y"};
  const auto both = container_of(variables, arguments);
  ASSERT_FALSE(both);
  EXPECT_TRUE(both.error().text.contains("cannot be combined with -extensions-path"));
}

TEST(Container, this_machine_has_names) {
  EXPECT_FALSE(short_host_name().empty());
  EXPECT_FALSE(full_host_name().empty());
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
