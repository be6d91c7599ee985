package io.elanus.wire.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.StructSchema;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests that current and legacy schemas can be read from JSON.
class WireJsonTest {
  private static CollectionSchema read(byte[] json) {
    return WireJson.read(json, CollectionSchema.class);
  }

  @Test
  void readsLegacySchemaWithoutStructs() {
    String stored =
        """
        {"description":"d","dynamicFieldEnabled":true,"fields":[],"name":"c","version":3}\
        """;
    assertThat(read(stored.getBytes(StandardCharsets.UTF_8)))
        .isEqualTo(new CollectionSchema("c", "d", true, 3, List.of()));
  }

  @Test
  void readsLegacyFunctionWithoutSinceVersion() {
    String stored =
        """
        {"description":"","dynamicFieldEnabled":false,"fields":[],"functions":[{"description":"",\
        "id":100,"inputs":["a"],"name":"f","outputs":["b"],"params":{},"type":"BM25"}],\
        "name":"c","version":0}\
        """;
    assertThat(read(stored.getBytes(StandardCharsets.UTF_8)).functions())
        .containsExactly(
            new FunctionSchema(
                100, "f", "", FunctionType.BM25, List.of("a"), List.of("b"), Map.of()));
  }

  @Test
  void roundTripsStructs() {
    StructSchema struct = new StructSchema(new FieldId(7), "s", "", Map.of("max_capacity", "9"));
    CollectionSchema schema = new CollectionSchema("c", "", false, 0, List.of(), List.of(struct));
    assertThat(read(WireJson.write(schema))).isEqualTo(schema);
  }
}
