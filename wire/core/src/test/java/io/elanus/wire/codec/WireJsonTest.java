package io.elanus.wire.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.StructSchema;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests that current and legacy schemas can be read from JSON.
class WireJsonTest {
  private static CollectionSchema read(byte[] json) {
    return WireJson.read(json, CollectionSchema.class);
  }

  @Test
  void roundTripsStructs() {
    StructSchema struct = new StructSchema(new FieldId(7), "s", "", Map.of("max_capacity", "9"));
    CollectionSchema schema = new CollectionSchema("c", "", false, 0, List.of(), List.of(struct));
    assertThat(read(WireJson.write(schema))).isEqualTo(schema);
  }
}
