package io.elanus.common.ingest;

import io.elanus.base.config.Booleans;
import io.elanus.base.schema.DataType;
import java.math.BigDecimal;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// The alternative forms that the REST API accepts for a value. Import files are read strictly.
public final class RestValues {
  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  /// From this magnitude on, a `double` cannot represent every integer.
  private static final double EXACT_INTEGER_LIMIT = 0x1p53;

  /// The longest string that is parsed as nested JSON; enough for a vector of the largest
  /// dimension.
  private static final int MAX_QUOTED_CHARS = 1 << 20;

  private RestValues() {}

  /// Returns `value` in the canonical form for `type`, or unchanged if it has no such form.
  public static JsonNode canonical(DataType type, JsonNode value) {
    return switch (type) {
      case BOOL -> {
        Boolean flag = value.isValueNode() ? Booleans.parse(text(value)) : null;
        yield flag == null ? value : NODES.booleanNode(flag);
      }
      case INT8, INT16, INT32, INT64 -> integral(value);
      case VARCHAR, TEXT -> value.isString() ? value : NODES.stringNode(text(value));
      case ARRAY, FLOAT_VECTOR, INT8_VECTOR, SPARSE_FLOAT_VECTOR -> unquoted(value);
      default -> value;
    };
  }

  /// Returns a number such as `2.0` or `1e3` as an integer, and anything else unchanged.
  public static JsonNode integral(JsonNode value) {
    if (!value.isDouble()) {
      return value;
    }
    double number = value.doubleValue();
    return number == Math.rint(number) && Math.abs(number) < EXACT_INTEGER_LIMIT
        ? NODES.numberNode((long) number)
        : value;
  }

  private static String text(JsonNode value) {
    if (value.isDouble() && Double.isFinite(value.doubleValue())) {
      return BigDecimal.valueOf(value.doubleValue()).stripTrailingZeros().toPlainString();
    }
    return value.isString() ? value.stringValue() : value.toString();
  }

  /// Parses an array or object that was sent inside a string.
  private static JsonNode unquoted(JsonNode value) {
    if (!value.isString() || value.stringValue().length() > MAX_QUOTED_CHARS) {
      return value;
    }
    try {
      JsonNode parsed = JsonText.mapper().readTree(value.stringValue());
      return parsed.isContainer() ? parsed : value;
    } catch (JacksonException e) {
      return value; // Base64, or a mismatch that the caller reports.
    }
  }
}
