package io.elanus.role.proxy.plan;

import io.elanus.base.error.DbException;
import io.elanus.common.ingest.JsonText;
import io.elanus.engine.expr.tree.Value;
import java.util.List;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/// Parses the JSON values of principals' tags: strings, numbers, and arrays of either.
public final class TagValues {
  private TagValues() {}

  /// Throws PARAMETER_INVALID for any other JSON.
  public static Value parse(String json) {
    JsonNode node;
    try {
      node = JsonText.mapper().readTree(json);
    } catch (JacksonException e) {
      throw invalid().causedBy(e);
    }
    if (!node.isArray()) {
      return scalar(node);
    }
    List<Value> elements = node.valueStream().map(TagValues::scalar).toList();
    if (elements.stream().map(Value::isNumber).distinct().count() > 1) {
      throw invalid();
    }
    return Value.of(elements);
  }

  private static Value scalar(JsonNode node) {
    if (node.isString()) {
      return Value.of(node.stringValue());
    }
    if (node.isIntegralNumber() && node.canConvertToLong()) {
      return Value.of(node.longValue());
    }
    if (node.isNumber() && Double.isFinite(JsonText.toDouble(node))) {
      return Value.of(JsonText.toDouble(node));
    }
    throw invalid();
  }

  private static DbException invalid() {
    return DbException.invalid(
        "a tag must be a string, a finite number, or an array of only strings or only numbers");
  }
}
