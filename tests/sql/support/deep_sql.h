// Deep and long SQL texts, and a thread with the stack that a node gives SQLite.
#pragma once

#include <pthread.h>

#include <functional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "sql/util/nesting.h"

namespace lockstep::sql {

inline std::string repeated(std::string_view piece, int times) {
  std::string text;
  for (int i = 0; i < times; ++i) text += piece;
  return text;
}

inline std::string collate_chain(int length) {
  return "'a'" + repeated(" COLLATE nocase", length);
}

// Each of the common table expressions selects `column` from the one before.
inline std::string cte_chain(int length, const std::string& column = "x") {
  std::string text = "WITH c0 AS (SELECT 1 x)";
  for (int i = 1; i < length; ++i) {
    text += ",c" + std::to_string(i) + " AS (SELECT " + column;
    text += " x FROM c" + std::to_string(i - 1) + ")";
  }
  return text + " SELECT x FROM c" + std::to_string(length - 1);
}

inline void on_node_stack(std::function<void()> body) {
  pthread_attr_t attributes;
  CHECK(pthread_attr_init(&attributes) == 0);
  CHECK(pthread_attr_setstacksize(&attributes, kStackBytes) == 0);
  const auto run = [](void* function) -> void* {
    (*static_cast<std::function<void()>*>(function))();
    return nullptr;
  };
  pthread_t thread{};
  CHECK(pthread_create(&thread, &attributes, run, &body) == 0);
  CHECK(pthread_join(thread, nullptr) == 0);
  pthread_attr_destroy(&attributes);
}

}  // namespace lockstep::sql
