package io.elanus.frontend.rest.route;

import io.elanus.base.error.DbException;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.wire.meta.History;
import io.elanus.wire.meta.OptionKeys;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// The request members that select, arrange or modify rows. A route that acts on rows rejects those
/// that it does not declare. If it ignored them like other unknown members, it would return or
/// change other rows than the client intends.
///
/// Thread-safe.
final class RowMembers {
  /// The members of the `/entities` routes, and the gRPC parameters that could be mistaken for
  /// some.
  private static final List<String> NAMES =
      Stream.of(
              ("filter expr id ids partitionName partitionNames limit offset topk ignoreGrowing"
                      + " timezone groupingField groupByField groupByFields groupSize orderBy"
                      + " orderByFields searchAggregation search searchParams rerank functionScore"
                      + " radius rangeFilter roundDecimal analyzerName highlighter partialUpdate"
                      + " fieldOps expression filterExpr functionChains")
                  .split(" "))
          .toList();

  private RowMembers() {}

  /// Returns whether `member` is one of them, or a near spelling, or an option of Elanus.
  static boolean contains(String member) {
    return (OptionKeys.isOwnKey(member) && !member.equals(History.AS_OF))
        || NAMES.stream().anyMatch(name -> Spellings.isNear(member, name));
  }

  /// Throws PARAMETER_INVALID if `object` sets one that is not `declared`, or misspells a member.
  ///
  /// @param subject names the route or object in the error message
  static void check(String subject, JsonNode object, Collection<String> declared) {
    String member = findUndeclared(object, declared);
    if (member != null) {
      throw DbException.invalid(
          "%s does not support %s; expected only %s".formatted(subject, member, declared));
    }
    Spellings.check(object, declared);
  }

  /// Returns the first one that `object` sets and that is not `declared`, or null.
  static @Nullable String findUndeclared(JsonNode object, Collection<String> declared) {
    for (Map.Entry<String, JsonNode> member : object.properties()) {
      String name = member.getKey();
      if (!declared.contains(name) && contains(name) && isSet(name, member.getValue())) {
        return name;
      }
    }
    return null;
  }

  /// Clients that serialize a whole structure send the zero values of its unused members. Only as a
  /// primary key does 0 select something.
  static boolean isSet(String name, JsonNode value) {
    if (value.isNull() || value.isContainer()) {
      return !value.isEmpty();
    }
    String text = JsonMembers.asString(value);
    return !text.isEmpty() && (name.startsWith("id") || !List.of("0", "false").contains(text));
  }
}
