package io.elanus.frontend.rest;

import io.elanus.frontend.rest.route.RestRoute;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Makes the member names of a request body case-insensitive, as they are in Milvus, by rewriting
/// them before authorization or a handler reads them. Rows, parameters and properties keep their
/// keys.
///
/// Immutable.
final class MemberNameNormalizer {
  /// Members whose values are objects, or arrays of objects, with names defined by the API.
  private static final Set<String> STRUCTURED =
      Set.of(
          "schema",
          "fields",
          "structFields",
          "function",
          "functions",
          "functionScore",
          "outputField",
          "indexParams",
          "search",
          "rerank",
          "fieldOps");

  /// Names that no v2 route declares as a top-level member.
  private static final String NESTED =
      "dbName fields structFields functions enableDynamicField dataType elementDataType isPrimary"
          + " isPartitionKey isClusteringKey elementTypeParams typeParams nullable defaultValue type"
          + " inputFieldNames outputFieldNames indexType strategy op primaryField vectorField vector"
          + " rlsPrincipal skipRls";

  private final Set<String> known = new HashSet<>(List.of(NESTED.split(" ")));
  private final Map<String, String> byLowerCase = new HashMap<>();

  MemberNameNormalizer(List<RestRoute> routes) {
    for (RestRoute route : routes) {
      known.addAll(route.members());
    }
    // Sorted, so that the choice between names such as jobID and jobId is deterministic.
    for (String name : new TreeSet<>(known)) {
      byLowerCase.put(lowerCase(name), name);
    }
  }

  /// Renames members in place. A member with the exact spelling takes precedence.
  void normalize(JsonNode node) {
    if (!(node instanceof ObjectNode object)) {
      node.forEach(this::normalize);
      return;
    }
    for (String original : List.copyOf(object.propertyNames())) {
      String name =
          known.contains(original)
              ? original
              : byLowerCase.getOrDefault(lowerCase(original), original);
      if (STRUCTURED.contains(name)) {
        normalize(object.get(original));
      }
      if (!object.has(name)) {
        object.set(name, object.remove(original));
      }
    }
  }

  private static String lowerCase(String name) {
    return name.toLowerCase(Locale.ROOT);
  }
}
