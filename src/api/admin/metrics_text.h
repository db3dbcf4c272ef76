// MetricsText: the text format that Prometheus scrapes (exposition format 0.0.4), family by family.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "api/http/counters.h"

namespace lockstep::api {

using Labels = std::initializer_list<std::pair<std::string_view, std::string_view>>;

// In seconds, exact.
std::string seconds_text(Duration duration);

class MetricsText {
 public:
  // The samples that follow are of this family. `type`: "counter", "gauge" or "histogram".
  void family(std::string_view name, std::string_view type, std::string_view help);
  void sample(std::uint64_t value, Labels labels = {});
  void sample(Duration value, Labels labels = {});
  // Buckets, sum and count.
  void sample(const Histogram& values, Labels labels = {});

  // A family with one sample.
  template <class Value>
  void counter(std::string_view name, std::string_view help, Value value) {
    family(name, "counter", help);
    sample(value);
  }
  template <class Value>
  void gauge(std::string_view name, std::string_view help, Value value) {
    family(name, "gauge", help);
    sample(value);
  }

  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  void line(std::string_view suffix, std::string_view value, Labels labels,
            std::string_view bound = {});
  std::string name_;
  std::string text_;
};

}  // namespace lockstep::api
