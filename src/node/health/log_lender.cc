#include "node/health/log_lender.h"

#include <utility>
#include <vector>

#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::uint64_t> kLentBytesMax{"repair_log_reply_bytes",
                                               8u << 20};  // but for a single entry
constexpr Tunable<std::size_t> kLoansMax{"repair_log_readers", 2};

}  // namespace

void LogLender::on_ask(const NodeId& from, const wire::LogAsk& ask) {
  const raft::Core& core = consensus_.core();
  const LogIndex end = ask.first + ask.count;
  const bool held = ask.count > 0 && end > ask.first && ask.first >= core.first_index() &&
                    end <= core.durable_index().next();
  if (!held) return consensus_.post(from, wire::LogReply{ask.id, ask.first, {}});
  std::erase_if(loans_, [this](const auto& each) {
    const auto& [to, loan] = each;
    return loan.is_read &&
           !consensus_.freight().carries(to, wire::Track::requests, loan.first.value);
  });
  if (loans_.size() >= kLoansMax() || !loans_.emplace(from, Loan{ask.first}).second) return;
  consensus_.fetch(ask.first, end, kLentBytesMax(),
                   life_.guard([this, from, ask](std::vector<raft::Entry> entries) {
                     loans_.at(from).is_read = true;
                     if (entries.size() != ask.count) entries.clear();
                     consensus_.post(from, wire::LogReply{ask.id, ask.first, std::move(entries)});
                   }));
}

}  // namespace lockstep::node
