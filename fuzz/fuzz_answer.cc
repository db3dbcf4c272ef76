// What a node answers to the shell: any bytes are an answer or an error, the same in whatever
// pieces they come; and so are the results in its body.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "client/answer_parser.h"
#include "client/stream/reply_reader.h"
#include "shell/output/results.h"

namespace client = lockstep::client;
namespace shell = lockstep::shell;

namespace {

class Noted final : public shell::Results {
 public:
  std::string all;
  void begin_rows(const shell::Json& columns) override { all += to_text(columns); }
  void row(const shell::Json& cells) override { all += to_text(cells); }
  lockstep::Status statement(const shell::Json& result) override {
    all += to_text(result);
    return {};
  }
};

std::string results_of(std::string_view body, std::size_t step) {
  Noted noted;
  shell::ResultsReader reader(noted);
  for (std::size_t at = 0; at < body.size(); at += step)
    if (!reader.put(body.substr(at, step))) return "bad";
  return reader.finish() ? noted.all : "bad";
}

std::string reply_of(std::string_view body, std::size_t step) {
  client::ReplyReader reader(1);
  for (std::size_t at = 0; at < body.size(); at += step)
    if (!reader.put(body.substr(at, step))) return "bad";
  auto reply = reader.finish();
  if (!reply) return "bad";
  CHECK(reply->results.size() == (reply->is_ok() ? 1U : 0U));
  std::string all = reply->code.text() + reply->ticket;
  for (const auto& [position, stamp] : reply->stamps) all += std::to_string(position) + stamp;
  for (client::StatementResult& result : reply->results) {
    for (client::Row row; result.rows.next(row).value();) {
      CHECK(row.size() == result.columns.size());
      for (const client::Value& value : row) client::append_hrana(all, value);
    }
  }
  return all;
}

std::string read(std::string_view bytes, std::size_t step) {
  const client::Receiver nobody;
  client::AnswerParser parser(nobody);
  for (std::size_t at = 0; at < bytes.size() && !parser.done(); at += step)
    if (!parser.put(bytes.substr(at, step))) return "bad";
  if (!parser.done() && !parser.end()) return "bad";
  return std::to_string(parser.answer().status) + ' ' + parser.answer().body;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::size_t step = 1 + data[0] % 16;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  CHECK(read(text, text.size() + 1) == read(text, step));
  CHECK(results_of(text, text.size() + 1) == results_of(text, step));
  CHECK(reply_of(text, text.size() + 1) == reply_of(text, step));
  return 0;
}
