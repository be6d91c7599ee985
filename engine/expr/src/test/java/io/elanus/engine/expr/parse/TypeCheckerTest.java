package io.elanus.engine.expr.parse;

import static org.assertj.core.api.Assertions.assertThatCode;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Checks that filters can compare every orderable data type with a literal.
class TypeCheckerTest {
  @Test
  void acceptsLiteralOfEveryOrderableType() {
    for (DataType type : DataType.values()) {
      if (type.isOrderable()) {
        CollectionSchema schema =
            new CollectionSchema(
                "c",
                "",
                /* dynamicFieldEnabled= */ false,
                /* version= */ 0,
                List.of(FieldSchema.of(100, "f", type)),
                List.of(),
                List.of());
        String filter = "f == " + literal(type);

        assertThatCode(() -> FilterExpressions.parseForQuery(filter, schema, Map.of()))
            .as("%s: %s", type, filter)
            .doesNotThrowAnyException();
      }
    }
  }

  private static String literal(DataType type) {
    return switch (type) {
      case BOOL -> "true";
      case VARCHAR -> "'a'";
      case TIMESTAMPTZ -> "ISO '2025-04-30T00:00:00Z'";
      default -> "1";
    };
  }
}
