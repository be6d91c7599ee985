package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.parse.FilterExpressions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the filter rewrite for entity-level TTL.
class RowExpiryTest {
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ false,
          1,
          List.of(
              FieldSchema.of(100, "n", DataType.INT64),
              FieldSchema.of(101, "end", DataType.TIMESTAMPTZ)));

  /// 1,000.999 seconds after the epoch, which the rewrite rounds down to 00:16:40.
  private static final HybridTs NOW = HybridTs.of(1_000_999, 7);

  private static final String UNEXPIRED = "(end is null) or (end > ISO '1970-01-01T00:16:40Z')";

  private static String excludeExpired(String filter) {
    return RowExpiry.excludeExpired(filter, SCHEMA, "end", NOW).replace('"', '\'');
  }

  @Test
  void keepsFilterWithoutTtlField() {
    assertThat(RowExpiry.excludeExpired("n > 1", SCHEMA, null, NOW)).isEqualTo("n > 1");
    assertThat(RowExpiry.excludeExpired("", SCHEMA, null, NOW)).isEmpty();
  }

  @Test
  void addsExpiryPredicate() {
    assertThat(excludeExpired("")).isEqualTo(UNEXPIRED);
    assertThat(excludeExpired("n > 1 or n < 0"))
        .isEqualTo("(" + UNEXPIRED + ") and (n > 1 or n < 0)");
  }

  @Test
  void staysWithinNestingLimit() {
    String nested = "not ".repeat(290) + "(n > 1)";

    assertThat(
            FilterExpressions.parseForQuery(
                excludeExpired(nested).replace('\'', '"'), SCHEMA, Map.of()))
        .isNotNull();
  }

  @Test
  void samplesOnlyUnexpiredRows() {
    assertThat(excludeExpired("n > 1 and random_sample(0.5)"))
        .isEqualTo("((" + UNEXPIRED + ") and (n > 1)) and random_sample(0.5)");
    assertThat(excludeExpired("random_sample(0.5)"))
        .isEqualTo("(" + UNEXPIRED + ") and random_sample(0.5)");
  }
}
