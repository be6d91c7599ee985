package io.elanus.frontend.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.newer.OrderSpec;
import io.elanus.wire.proto.newer.SearchAggregationSpec;
import io.elanus.wire.proto.newer.SearchRequestPart;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FieldSchema;
import io.elanus.wire.proto.schema.FloatArray;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.ScalarField;
import io.elanus.wire.proto.schema.VectorField;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/// Compares the estimated heap size of requests with their wire size.
///
/// The factors are loose bounds, not exact sizes. An empty message, for example, takes two bytes on
/// the wire but a whole object on the heap.
class RequestHeapEstimatorTest {
  private static final int MANY = 10_000;

  private static boolean expandsMoreThan(double factor, Message request) {
    byte[] bytes = request.toByteArray();
    return RequestHeapEstimator.estimate(bytes, request.getDescriptorForType())
        > factor * bytes.length;
  }

  private static HybridSearchRequest emptySearches(int count) {
    return HybridSearchRequest.newBuilder()
        .addAllRequests(Collections.nCopies(count, SearchRequest.getDefaultInstance()))
        .build();
  }

  @Test
  void countsOverheadOfEmptyMessages() {
    assertThat(expandsMoreThan(50, emptySearches(MANY))).isTrue();
  }

  @Test
  void countsUnknownFields() {
    UnknownFieldSet.Builder numbers = UnknownFieldSet.newBuilder();
    UnknownFieldSet.Builder groups = UnknownFieldSet.newBuilder();
    for (int i = 0; i < MANY; i++) {
      // InsertRequest defines no field numbers from 1000 up.
      numbers.mergeVarintField(1000 + i, 1);
      groups.mergeField(
          1000,
          UnknownFieldSet.Field.newBuilder()
              .addGroup(UnknownFieldSet.getDefaultInstance())
              .build());
    }

    assertThat(
            expandsMoreThan(
                30, InsertRequest.newBuilder().setUnknownFields(numbers.build()).build()))
        .isTrue();
    assertThat(
            expandsMoreThan(
                30, InsertRequest.newBuilder().setUnknownFields(groups.build()).build()))
        .isTrue();
  }

  @Test
  void countsEmbeddedMessages() throws InvalidProtocolBufferException {
    CollectionSchema schema =
        CollectionSchema.newBuilder()
            .addAllFields(Collections.nCopies(MANY, FieldSchema.getDefaultInstance()))
            .build();
    PlaceholderGroup queries =
        PlaceholderGroup.newBuilder()
            .addAllPlaceholders(Collections.nCopies(MANY, PlaceholderValue.getDefaultInstance()))
            .build();
    SearchRequestPart part =
        SearchRequestPart.newBuilder()
            .setSearchAggregation(
                SearchAggregationSpec.newBuilder()
                    .addAllOrder(Collections.nCopies(MANY, OrderSpec.getDefaultInstance())))
            .build();

    assertThat(
            expandsMoreThan(
                20, CreateCollectionRequest.newBuilder().setSchema(schema.toByteString()).build()))
        .isTrue();
    assertThat(
            expandsMoreThan(
                20, SearchRequest.newBuilder().setPlaceholderGroup(queries.toByteString()).build()))
        .isTrue();
    assertThat(expandsMoreThan(20, SearchRequest.parseFrom(part.toByteString()))).isTrue();
  }

  @Test
  void estimatesPackedColumnsCloseToWireSize() {
    FloatArray.Builder floats = FloatArray.newBuilder();
    LongArray.Builder ids = LongArray.newBuilder();
    for (int row = 0; row < 1000; row++) {
      ids.addData(row);
      for (int i = 0; i < 128; i++) {
        floats.addData(i);
      }
    }
    InsertRequest insert =
        InsertRequest.newBuilder()
            .addFieldsData(
                FieldData.newBuilder().setScalars(ScalarField.newBuilder().setLongData(ids)))
            .addFieldsData(
                FieldData.newBuilder()
                    .setVectors(VectorField.newBuilder().setDim(128).setFloatVector(floats)))
            .build();

    assertThat(expandsMoreThan(1.1, insert)).isFalse();
  }

  @Test
  void countsJsonParametersAsParsedTrees() {
    assertThat(
            expandsMoreThan(
                40, RunAnalyzerRequest.newBuilder().setAnalyzerParams("{},".repeat(MANY)).build()))
        .isTrue();
  }
}
