package io.elanus.frontend.grpc.convert;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.management.ThreadMXBean;
import io.elanus.base.random.Rng;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.testkit.Seeds;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.schema.DataType;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FloatArray;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.ScalarField;
import io.elanus.wire.proto.schema.StringArray;
import io.elanus.wire.proto.schema.VectorField;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Compares [BulkMarshaller] with the generated protobuf parser.
class BulkMarshallerTest {
  private final BulkMarshaller<InsertRequest> marshaller =
      new BulkMarshaller<>(InsertRequest.parser());

  private static FieldData vectors(String name, int rows, int dim, Rng rng) {
    FloatArray.Builder floats = FloatArray.newBuilder();
    for (int i = 0; i < rows * dim; i++) {
      floats.addData((float) rng.nextDouble());
    }
    return FieldData.newBuilder()
        .setType(DataType.FloatVector)
        .setFieldName(name)
        .setVectors(VectorField.newBuilder().setDim(dim).setFloatVector(floats))
        .setFieldId(7)
        .build();
  }

  /// Returns an insert above the zero-copy threshold with the fields `id`, `v`, `t` and `w`, of
  /// which `v` and `w` are float vectors.
  private static InsertRequest request(Rng rng) {
    int rows = 200 + rng.nextInt(300);
    LongArray.Builder ids = LongArray.newBuilder();
    StringArray.Builder strings = StringArray.newBuilder();
    for (int i = 0; i < rows; i++) {
      ids.addData(rng.nextLong());
      strings.addData("t" + rng.nextInt(1000));
    }
    return InsertRequest.newBuilder()
        .setDbName("db")
        .setCollectionName("c")
        .addFieldsData(
            FieldData.newBuilder()
                .setType(DataType.Int64)
                .setFieldName("id")
                .setScalars(ScalarField.newBuilder().setLongData(ids)))
        .addFieldsData(vectors("v", rows, /* dim= */ 16, rng))
        .addFieldsData(
            FieldData.newBuilder()
                .setType(DataType.VarChar)
                .setFieldName("t")
                .setScalars(ScalarField.newBuilder().setStringData(strings)))
        .addFieldsData(vectors("w", rows, /* dim= */ 8, rng))
        .setNumRows(rows)
        .setSchemaTimestamp(99)
        .build();
  }

  private static void assertEquivalent(BulkRequest<InsertRequest> bulk, InsertRequest request) {
    List<NamedColumn> actual =
        FieldDataReader.read(bulk.message().getFieldsDataList(), bulk.floats());
    List<NamedColumn> expected = FieldDataReader.read(request.getFieldsDataList(), List.of());
    assertThat(actual).hasSameSizeAs(expected);
    for (int i = 0; i < actual.size(); i++) {
      assertThat(actual.get(i).name()).isEqualTo(expected.get(i).name());
      assertThat(actual.get(i).column().type()).isEqualTo(expected.get(i).column().type());
      assertThat(actual.get(i).column().dim()).isEqualTo(expected.get(i).column().dim());
      assertThat(actual.get(i).column().rows()).isEqualTo(expected.get(i).column().rows());
      assertThat(actual.get(i).column().data().mismatch(expected.get(i).column().data()))
          .isEqualTo(-1);
    }
    assertThat(bulk.message().getCollectionName()).isEqualTo(request.getCollectionName());
    assertThat(bulk.message().getNumRows()).isEqualTo(request.getNumRows());
    assertThat(bulk.message().getSchemaTimestamp()).isEqualTo(request.getSchemaTimestamp());
  }

  @Test
  void readsTheSameColumnsAsTheGeneratedParser() {
    Seeds.forEach(
        "bulkMarshaller",
        20,
        rng -> {
          InsertRequest request = request(rng);

          BulkRequest<InsertRequest> bulk = parse(request.toByteArray());

          assertThat(bulk.floats().stream().map(floats -> floats != null))
              .containsExactly(false, true, false, true);
          assertThat(bulk.message().getFieldsData(1).getVectors().getFloatVector().getDataCount())
              .isZero();
          assertEquivalent(bulk, request);
        });
  }

  private BulkRequest<InsertRequest> parse(byte[] bytes) {
    try {
      return marshaller.parse(bytes);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void leavesSmallRequestsToTheGeneratedParser() {
    InsertRequest small =
        InsertRequest.newBuilder()
            .setCollectionName("c")
            .addFieldsData(vectors("v", /* rows= */ 1, /* dim= */ 4, new Rng(1)))
            .setNumRows(1)
            .build();

    BulkRequest<InsertRequest> bulk = parse(small.toByteArray());

    assertThat(bulk.floats()).isEmpty();
    assertEquivalent(bulk, small);
  }

  @Test
  void neverReadsPastCorruptInput() {
    Seeds.forEach(
        "bulkMarshallerBroken",
        200,
        rng -> {
          byte[] bytes = request(rng).toByteArray();
          int minLength = BulkMarshaller.ZERO_COPY_THRESHOLD_BYTES + 1;
          byte[] corrupt = Arrays.copyOf(bytes, minLength + rng.nextInt(bytes.length - minLength));
          for (int i = 0; i < 3; i++) {
            corrupt[rng.nextInt(corrupt.length)] = (byte) rng.nextLong();
          }
          try {
            BulkRequest<InsertRequest> bulk = marshaller.parse(corrupt);
            assertThat(bulk.sizeBytes()).isEqualTo(corrupt.length);
          } catch (IOException e) {
            assertThat(e.getMessage()).isNotEmpty();
          }
        });
  }

  /// An error response lists every rejected row, so a tiny request must not be able to claim
  /// billions.
  @Test
  void boundsErrorIndexByRequestSize() throws IOException {
    byte[] bytes = InsertRequest.newBuilder().setNumRows(Integer.MAX_VALUE).build().toByteArray();

    assertThat(marshaller.parse(bytes).errorIndexCount(Integer.MAX_VALUE)).isEqualTo(bytes.length);
    assertThat(marshaller.parse(bytes).errorIndexCount(1)).isEqualTo(1);
  }

  @Test
  void allocatesNothingPerFieldThatItPassesOver() throws IOException {
    ByteString field = InsertRequest.newBuilder().setNumRows(1).build().toByteString();
    byte[] request = ByteString.copyFrom(Collections.nCopies(500_000, field)).toByteArray();
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    marshaller.parse(request); // Loads the classes.

    long before = threads.getCurrentThreadAllocatedBytes();
    assertThat(marshaller.parse(request).message().getNumRows()).isEqualTo(1);
    assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(request.length);
  }
}
