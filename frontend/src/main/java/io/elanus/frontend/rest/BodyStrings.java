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

  /// Returns the length in bytes of the longest string in a JSON text, without parsing it.
  static int longest(byte[] json) {
    int longest = 0;
    int start = -1;
    int offset = 0;
    while (offset < json.length) {
      if (json[offset] == '"') {
        longest = start < 0 ? longest : Math.max(longest, offset - start);
        start = start < 0 ? offset + 1 : -1;
      }
      offset += json[offset] == '\\' ? 2 : 1;
    }
    return start < 0 ? longest : Math.max(longest, json.length - start);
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
