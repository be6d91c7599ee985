package io.elanus.wire.meta;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the validation of the time-to-live properties.
class TtlValidatorTest {
  private static final Map<String, String> NONE = Map.of();

  private static void check(Map<String, String> before, Map<String, String> set) {
    TtlValidator.check(
        new CollectionSchema(
            "c",
            "",
            false,
            1,
            List.of(
                FieldSchema.of(100, "n", DataType.INT64),
                FieldSchema.of(101, "end", DataType.TIMESTAMPTZ))),
        before,
        set);
  }

  private static void assertRejected(
      String message, Map<String, String> before, Map<String, String> set) {
    assertThatThrownBy(() -> check(before, set)).hasMessageContaining(message);
  }

  @Test
  void validatesTtlRange() {
    assertRejected(
        "TTL is not a valid positive integer", NONE, Map.of("collection.ttl.seconds", "x"));
    assertRejected(
        "collection TTL is out of range, expect [-1, 3155760000], got -2",
        NONE,
        Map.of("collection.ttl.seconds", "-2"));
    assertThatCode(() -> check(NONE, Map.of("collection.ttl.seconds", "-1")))
        .doesNotThrowAnyException();
  }

  @Test
  void validatesTtlFieldAndRejectsCombinationWithSeconds() {
    Map<String, String> seconds = Map.of("collection.ttl.seconds", "5");
    Map<String, String> field = Map.of("ttl_field", "end");

    assertRejected("ttl field name x not found in schema", NONE, Map.of("ttl_field", "x"));
    assertRejected("ttl field must be timestamptz, field name = n", NONE, Map.of("ttl_field", "n"));
    assertRejected("collection TTL is already set", seconds, field);
    assertRejected("ttl field is already exists", field, seconds);
    assertRejected(
        "cannot be set at the same time",
        NONE,
        Map.of("ttl_field", "end", "collection.ttl.seconds", "5"));
    assertThatCode(() -> check(field, field)).doesNotThrowAnyException();
  }
}
