// The timing of the reports with which a node says that it is still serving a forwarded request.
#pragma once

#include "base/instruments.h"
#include "base/time.h"

namespace lockstep::node {

// The first report comes within two intervals. A sender that retries must wait for longer.
inline constexpr Tunable<Duration> kReportInterval{"forward_report_interval", seconds(1)};

}  // namespace lockstep::node
