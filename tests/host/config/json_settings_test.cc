// Variables, durations and sizes in JSON configuration files.
#include "host/config/json_settings.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdlib>

#include "host/backup/backup_config.h"
#include "host/cdc/cdc_config.h"
#include "tests/host/support/fake_root.h"

namespace lockstep::host {
namespace THIS_FILE {

// Returns the string that `written` stands for while $SETTING is `value`, or the error.
std::string expanded(const std::string& written, const char* value) {
  if (value == nullptr)
    ::unsetenv("SETTING");
  else
    ::setenv("SETTING", value, 1);
  const auto json = JsonSettings::parse(R"({"key": )" + written + "}");
  if (!json) return "error: " + json.error().text;
  std::string text;
  const Status read = json->read("key", text);
  return read ? text : "error: " + read.error().text;
}

TEST(JsonVariables, a_value_inside_a_string_is_kept_exactly) {
  for (const char* value : {"plain", R"(corp\backup)", R"(a"b)", R"(x", "key": "y)", "end\\",
                            R"(c:\users\\x)", "$HOME", "Zoë", "}"})
    EXPECT_EQ(expanded(R"("<$SETTING>")", value), '<' + std::string(value) + '>');
  EXPECT_EQ(expanded(R"("\"\\${SETTING}")", R"(\t)"), R"("\\t)");
  EXPECT_EQ(expanded(R"("\u0024SETTING")", "x"), "$SETTING");
}

TEST(JsonVariables, a_value_outside_a_string_is_json) {
  EXPECT_EQ(expanded("$SETTING", R"("a\\\\b")"), R"(a\\b)");
  ::setenv("SETTING", R"(["a", "b"])", 1);
  ::unsetenv("SETTING_PORT");
  const auto json = JsonSettings::parse(R"({"list": $SETTING, "port": ${SETTING_PORT:-7}})");
  ASSERT_TRUE(json) << json.error().text;
  std::vector<std::string> list;
  std::uint64_t port = 0;
  ASSERT_TRUE(json->read("list", list) && json->read("port", port));
  EXPECT_EQ(list, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(port, 7U);
}

TEST(JsonVariables, a_default_serves_an_unset_or_empty_variable) {
  EXPECT_EQ(expanded(R"("${SETTING:-prod}/x")", "staging"), "staging/x");
  EXPECT_EQ(expanded(R"("${SETTING:-prod}/x")", ""), "prod/x");
  EXPECT_EQ(expanded(R"("${SETTING:-prod}/x")", nullptr), "prod/x");
}

TEST(JsonVariables, what_could_change_a_password_is_refused_without_showing_it) {
  for (const auto& [written, value, error] : std::vector<std::array<const char*, 3>>{
           {R"("$SETTING")", R"(tulip\\7)", "SETTING looks escaped for JSON"},
           {R"("$SETTING")", "tulip\n", R"("key" has a control character)"},
           {R"("$SETTING")", "tulip\xe4", "SETTING is not valid UTF-8"},
           {R"("tulip\backup")", "", R"("key" has a control character)"},
           {R"("${SETTING:?tulip}")", "x", "SETTING has an unsupported form"},
           {R"("${SETTING-tulip}")", "x", "SETTING has an unsupported form"},
           {R"("${SETTING:-$TULIP}")", "x", "SETTING has an unsupported form"},
           {R"("${SETTING:-tulip")", "x", "SETTING has an unsupported form"},
           {R"("$SETTING")", nullptr, "column 10: the environment variable SETTING is not set"}}) {
    const std::string result = expanded(written, value);
    EXPECT_TRUE(result.contains(error) && !result.contains("tulip")) << written << ": " << result;
  }
}

Result<CdcConfig> cdc_with(const std::string& members) {
  const FakeRoot root;
  root.put("/cdc.json", R"({"endpoint": "feed", )" + members + "}");
  return read_cdc_config(root.path() + "/cdc.json");
}

TEST(CdcConfig, retention_takes_days_and_units) {
  const auto config = cdc_with(R"("retention_time": "30d", "retention_bytes": "2 GiB")");
  ASSERT_TRUE(config) << config.error().text;
  EXPECT_EQ(config->service->capture->retention_ms, 30LL * 86'400'000);
  EXPECT_EQ(config->service->capture->retention_bytes, 2ULL << 30U);
}

TEST(CdcConfig, numbers_keep_their_meaning) {
  const auto config = cdc_with(
      R"("retention_time": 30000000000, "retention_bytes": 2000000, "max_batch_delay": 5000000,
         "transmit_timeout": 0)");
  ASSERT_TRUE(config) << config.error().text;
  EXPECT_EQ(config->service->capture->retention_ms, 30'000);
  EXPECT_EQ(config->service->capture->retention_bytes, 2'000'000U);
  EXPECT_EQ(config->service->webhook.max_batch_delay, milliseconds(5));
  EXPECT_EQ(config->transmit_timeout, seconds(5));
}

TEST(CdcConfig, settings_that_would_keep_nothing_are_refused) {
  for (const std::string count : {"3600", "2592000", "86400000", "2592000000", "31536000000"}) {
    const auto config = cdc_with(R"("retention_time": )" + count);
    ASSERT_FALSE(config) << count;
    EXPECT_TRUE(config.error().text.contains("counts nanoseconds")) << config.error().text;
  }
  const auto list = cdc_with(R"("table_filter": "orders,users")");
  ASSERT_FALSE(list);
  EXPECT_TRUE(list.error().text.contains("not a list"));
  EXPECT_FALSE(cdc_with(R"("table_filter": "\borders\b")"));
  EXPECT_TRUE(cdc_with(R"("table_filter": "^a{1,3}[,_]b\\,c$")"));
}

TEST(CdcConfig, an_excluded_table_is_logged_once) {
  struct Lines final : LogSink {
    void write(LogLevel level, std::string_view, std::string_view line) override {
      written.emplace_back(level, line);
    }
    std::vector<std::pair<LogLevel, std::string>> written;
  } log;
  const CdcConfig config = cdc_with(R"("table_filter": "^Orders$")").value();
  log_excluded_tables(*config.service->capture, log);
  const auto& filter = config.service->capture->table_filter;
  EXPECT_FALSE(filter("orders") || filter("orders"));
  EXPECT_TRUE(filter("Orders"));
  EXPECT_FALSE(filter("users"));
  ASSERT_EQ(log.written.size(), 2U);
  EXPECT_EQ(log.written[0].first, LogLevel::warning);
  EXPECT_TRUE(log.written[0].second.contains(R"(does not match the table "orders")"));
  EXPECT_EQ(log.written[1].first, LogLevel::info);
}

TEST(BackupConfig, the_interval_takes_days_but_no_count_of_milliseconds) {
  const FakeRoot root;
  const auto interval_of = [&](const std::string& interval) {
    root.put("/backup.json", R"({"type": "file", "sub": {"name": "b", "dir": ")" + root.path() +
                                 R"("}, "interval": )" + interval + "}");
    const auto config = read_backup_config(root.path() + "/backup.json");
    return config ? std::optional(config->options.interval) : std::nullopt;
  };
  EXPECT_EQ(interval_of(R"("7 days")"), std::chrono::days(7));
  EXPECT_EQ(interval_of("100000000"), milliseconds(100));
  for (const char* wrong : {"3600000", "300", "0", "null", R"("")", R"("1M")", "-10000000", "1.5"})
    EXPECT_EQ(interval_of(wrong), std::nullopt) << wrong;
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
