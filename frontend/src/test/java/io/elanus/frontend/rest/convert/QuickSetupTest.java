package io.elanus.frontend.rest.convert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.wire.service.CallContext;
import org.junit.jupiter.api.Test;

/// Tests the creation of collections without a schema.
class QuickSetupTest {
  private static QuickSetup of(String body) {
    return QuickSetup.of(
        new RestCall(
            RestJson.JSON.readTree(body.replace('\'', '"')),
            "default",
            /* int64AsNumber= */ false,
            /* user= */ "",
            CallContext.background("test")),
        "c");
  }

  @Test
  void defaultsVectorTypeAndMetric() {
    FieldSchema floats = of("{'dimension':4}").schema().fields().getLast();
    QuickSetup binary = of("{'dimension':8,'vectorFieldType':'BinaryVector'}");
    QuickSetup sparse = of("{'vectorFieldType':'SparseFloatVector'}");

    assertThat(floats.type()).isEqualTo(DataType.FLOAT_VECTOR);
    assertThat(floats.typeParams()).containsEntry("dim", "4");
    assertThat(binary.schema().fields().getLast().type()).isEqualTo(DataType.BINARY_VECTOR);
    assertThat(binary.index()).containsEntry("metric_type", "HAMMING");
    assertThat(sparse.schema().fields().getLast().typeParams()).isEmpty();
    assertThat(sparse.index()).containsEntry("metric_type", "IP");
  }

  @Test
  void rejectsInvalidDimensionTypeAndMetric() {
    assertThatThrownBy(() -> of("{}")).hasMessageStartingWith("dimension is required");
    assertThatThrownBy(() -> of("{'dimension':9223372036854775807}"))
        .hasMessageStartingWith("invalid dimension: 9223372036854775807");
    assertThatThrownBy(() -> of("{'dimension':4,'vectorFieldType':'SparseFloatVector'}"))
        .hasMessageStartingWith("dimension should not be specified");
    assertThatThrownBy(() -> of("{'dimension':4,'vectorFieldType':'Int8Vector'}"))
        .hasMessageStartingWith("vectorFieldType can only be");
    assertThatThrownBy(() -> of("{'dimension':4,'metricType':'HAMMING'}"))
        .hasMessageStartingWith("float vector index does not support metric type: HAMMING");
    assertThatThrownBy(
            () -> of("{'dimension':8,'vectorFieldType':'BinaryVector','metricType':'MHJACCARD'}"))
        .hasMessageStartingWith("binary vector index does not support metric type: MHJACCARD");
  }
}
