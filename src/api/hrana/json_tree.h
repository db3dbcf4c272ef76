// A parsed JSON document. Unlike Boost.JSON's own tree it keeps numbers as they were written,
// because Boost 1.81 does not round them correctly. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::api::hrana {

enum class JsonType : std::uint8_t { null, boolean, number, string, array, object };

class JsonTree {
 public:
  static constexpr std::size_t kDepthMax = 160;

  // Values lie in document order. An object's members are a string followed by a value.
  struct Node {
    JsonType type = JsonType::null;
    std::uint32_t end = 0;  // The index after this value and all values inside it.
    std::uint32_t text_offset = 0;
    std::uint32_t text_size = 0;
  };

  // A view of one value. The tree outlives it.
  class Value {
   public:
    Value(const JsonTree& tree, std::uint32_t index) : tree_(&tree), index_(index) {}
    [[nodiscard]] JsonType type() const { return node().type; }
    // The content of a string, or the spelling of a number or a boolean.
    [[nodiscard]] std::string_view text() const;
    // The last member with this name, unless it is null. Precondition: this is an object.
    [[nodiscard]] std::optional<Value> find(std::string_view name) const;

    // A Value is also the iterator over the elements of an array.
    [[nodiscard]] Value begin() const { return {*tree_, index_ + 1}; }
    [[nodiscard]] Value end() const { return {*tree_, node().end}; }
    Value operator*() const { return *this; }
    void operator++() { index_ = node().end; }
    friend bool operator==(const Value&, const Value&) = default;

   private:
    [[nodiscard]] const Node& node() const { return tree_->nodes_[index_]; }

    const JsonTree* tree_;
    std::uint32_t index_;
  };

  // Errc::invalid, with the position and the likely cause. A byte order mark is skipped, and the
  // escape of a lone surrogate is read as U+FFFD.
  static Result<JsonTree> parse(std::string_view text);
  [[nodiscard]] Value root() const { return {*this, 0}; }

 private:
  class Builder;

  std::vector<Node> nodes_;
  std::string texts_;
};

}  // namespace lockstep::api::hrana
