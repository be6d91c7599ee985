package io.elanus.frontend.rest;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Makes the member names of a request body case-insensitive by rewriting them once, before
/// authorization or a route reads them. Rows, parameters and properties keep their keys.
///
/// Thread-safe.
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

  /// Names that the route descriptions don't list.
  private static final String NESTED =
      "dbName fields structFields functions enableDynamicField dataType elementDataType isPrimary"
          + " isPartitionKey isClusteringKey elementTypeParams nullable defaultValue type"
          + " inputFieldNames outputFieldNames indexType strategy op primaryField vectorField vector";

  private static final Set<String> KNOWN =
      Stream.concat(
              new OpenApi().operations().values().stream().flatMap(route -> route.names().stream()),
              Stream.of(NESTED.split(" ")))
          .collect(Collectors.toUnmodifiableSet());

  private static final Map<String, String> BY_LOWER_CASE =
      KNOWN.stream()
          .sorted()
          .collect(
              Collectors.toMap(MemberNameNormalizer::lowerCase, name -> name, (_, last) -> last));

  private MemberNameNormalizer() {}

  /// Renames members in place. A member with the exact spelling takes precedence.
  static void normalize(JsonNode node) {
    if (!(node instanceof ObjectNode object)) {
      node.forEach(MemberNameNormalizer::normalize);
      return;
    }
    for (String original : List.copyOf(object.propertyNames())) {
      String name =
          KNOWN.contains(original)
              ? original
              : BY_LOWER_CASE.getOrDefault(lowerCase(original), original);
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
