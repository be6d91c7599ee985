package io.elanus.frontend.rest;

import io.elanus.frontend.request.TextLimits;
import java.util.Set;
import tools.jackson.databind.JsonNode;

/// Applies the [TextLimits] to the members of one REST request, before a handler reads them.
///
/// Not thread-safe.
final class BodyStrings {
  /// Rows, keys, filters and template values are bounded by their memory reservations.
  private static final Set<String> DATA =
      Set.of("data", "vector", "id", "ids", "text", "filter", "exprParams");

  private final TextLimits limits = new TextLimits();

  private BodyStrings() {}

  /// Throws PARAMETER_INVALID if a body with normalized member names exceeds a limit.
  static void check(JsonNode body) {
    new BodyStrings().addRequest(body);
  }

  /// Counts the body, or one of the searches of a hybrid search.
  private void addRequest(JsonNode request) {
    request.forEachEntry((member, value) -> {
      if (member.equals("search") && value.isArray()) {
        value.forEach(this::addRequest);
      } else if (!DATA.contains(member)) {
        add(member, value);
      }
    });
  }

  /// Structure and numbers count too, because a handler that expects a string accepts the JSON text
  /// of any value.
  private void add(String member, JsonNode value) {
    if (value.isObject()) {
      value.forEachEntry((key, nested) -> {
        limits.addName(member, key.length());
        add(key, nested);
      });
    } else if (value.isArray()) {
      value.forEach(element -> add(member, element));
    } else if (isName(member)) {
      limits.addName(member, value.asString("").length());
    } else {
      limits.addOption(member, value.asString("").length());
    }
    limits.addOption(member, 1);
  }

  private static boolean isName(String member) {
    return member.equals("name")
        || member.endsWith("Name")
        || member.endsWith("Names")
        || member.endsWith("Field")
        || member.endsWith("Fields");
  }
}
