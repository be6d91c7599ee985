package io.elanus.frontend.rest;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.role.proxy.validation.UnknownOptions;
import io.elanus.role.proxy.validation.UnsupportedFeature;
import io.elanus.wire.meta.OptionKeys;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/// Rejects the members of a REST request that ask for an [UnsupportedFeature], and options of
/// Elanus outside the parameters and properties that take them.
///
/// Thread-safe.
final class UnsupportedMembers {
  /// By member name, in lower case and without underscores.
  private static final Map<String, UnsupportedFeature> FEATURES =
      Map.of(
          "traveltimestamp",
          UnsupportedFeature.TIME_TRAVEL,
          "elanusasof",
          UnsupportedFeature.TIME_TRAVEL,
          "namespace",
          UnsupportedFeature.NAMESPACES,
          "enablenamespace",
          UnsupportedFeature.NAMESPACES,
          "rlsprincipal",
          UnsupportedFeature.NESTED_PRINCIPAL,
          "writecondition",
          UnsupportedFeature.CONDITIONAL_UPSERT,
          "externalsource",
          UnsupportedFeature.EXTERNAL_COLLECTIONS,
          "externalfield",
          UnsupportedFeature.EXTERNAL_COLLECTIONS);

  /// The members that can contain such members. Rows and properties have the client's own keys.
  private static final List<String> CONTAINERS =
      List.of(
          "schema",
          "fields",
          "structFields",
          "outputField",
          "search",
          "function",
          "functions",
          "functionScore",
          "rerank",
          "indexParams");

  private UnsupportedMembers() {}

  /// Checks a body whose member names have been normalized, and throws PARAMETER_INVALID.
  static void check(JsonNode body) {
    check(body, /* isNested= */ false);
  }

  private static void check(JsonNode node, boolean isNested) {
    if (node.isArray()) {
      node.forEach(element -> check(element, /* isNested= */ true));
      return;
    }
    for (Map.Entry<String, JsonNode> member : node.properties()) {
      String name = member.getKey();
      UnsupportedFeature feature = FEATURES.get(name.replace("_", "").toLowerCase(Locale.ROOT));
      if (feature != null
          && isSet(member.getValue())
          && (isNested || !name.equals(RestCall.PRINCIPAL))) {
        throw feature.rejection(name);
      }
      if (OptionKeys.isOwnKey(name) && isSet(member.getValue())) {
        throw new UnknownOptions.Unknown(OptionKeys.Place.OTHER, name, "").rejection();
      }
      if (CONTAINERS.contains(name)) {
        check(member.getValue(), /* isNested= */ true);
      }
    }
  }

  private static boolean isSet(JsonNode value) {
    return value.isContainer()
        ? !value.isEmpty()
        : !value.isNull() && !List.of("", "0", "false").contains(value.asString());
  }
}
