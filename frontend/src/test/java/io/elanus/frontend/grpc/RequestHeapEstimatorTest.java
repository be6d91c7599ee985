package io.elanus.frontend.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.testkit.Seeds;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SubSearchRequest;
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
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Compares the estimated heap size of requests with their wire size.
///
/// The factors are loose bounds, not exact sizes. An empty message, for example, takes two bytes on
/// the wire but a whole object on the heap.
class RequestHeapEstimatorTest {
  private static final int MANY = 10_000;

  private static boolean expandsMoreThan(double factor, Message request) {
    return estimate(request.toByteString(), request.getDescriptorForType())
        > factor * request.getSerializedSize();
  }

  private static long estimate(ByteString request, Descriptor type) {
    try {
      return RequestHeapEstimator.estimate(request.toByteArray(), type);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static ByteString delimited(int number, ByteString content) {
    return UnknownFieldSet.newBuilder()
        .mergeLengthDelimitedField(number, content)
        .build()
        .toByteString();
  }

  private static ByteString repeat(ByteString part, int count) {
    return ByteString.copyFrom(Collections.nCopies(count, part));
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
    var sub = SubSearchRequest.newBuilder().setPlaceholderGroup(queries.toByteString());
    assertThat(expandsMoreThan(20, SearchRequest.newBuilder().addSubReqs(sub).build())).isTrue();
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

  @Test
  void continuesAfterMalformedEmbeddedMessages() throws InvalidProtocolBufferException {
    ByteString tooDeep = repeat(ByteString.fromHex("7b"), 200);
    List<ByteString> malformed =
        List.of(
            ByteString.fromHex("0a7f"), // Longer than the message.
            ByteString.fromHex("0c"), // The end of a group that has not started.
            ByteString.fromHex("00"), // No field has the number 0.
            ByteString.fromHex("0f"), // No such wire type.
            ByteString.fromHex("08ff"), // A truncated number.
            tooDeep);
    for (ByteString content : malformed) {
      for (int number :
          List.of(
              SearchRequest.PLACEHOLDER_GROUP_FIELD_NUMBER,
              SearchRequestPart.SEARCH_AGGREGATION_FIELD_NUMBER)) {
        HybridSearchRequest request =
            emptySearches(MANY).toBuilder()
                .addRequests(0, SearchRequest.parseFrom(delimited(number, content)))
                .build();

        assertThat(expandsMoreThan(50, request)).as("%s in field %s", content, number).isTrue();
      }
    }
  }

  @Test
  void rejectsMalformedRequestsLikeTheParser() {
    byte[] truncated = emptySearches(3).toByteString().substring(0, 5).toByteArray();

    assertThatThrownBy(() ->
            MethodMessages.estimateHeapBytes(MilvusServiceGrpc.getHybridSearchMethod(), truncated))
        .hasMessageStartingWith("INTERNAL: grpc: error unmarshalling request: ");
  }

  @Test
  void acceptsWhateverTheParserAccepts() {
    byte[] valid =
        HybridSearchRequest.newBuilder()
            .addRequests(
                SearchRequest.newBuilder()
                    .setPlaceholderGroup(delimited(1, delimited(3, ByteString.fromHex("0102"))))
                    .setNq(300)
                    .addOutputFields("a"))
            .addRequests(SearchRequest.getDefaultInstance())
            .build()
            .toByteArray();
    Seeds.forEach(
        "estimator",
        20_000,
        rng -> {
          byte[] mutated = valid.clone();
          for (int i = rng.nextInt(3); i >= 0; i--) {
            mutated[rng.nextInt(mutated.length)] = (byte) rng.nextInt(rng.nextInt(256) + 1);
          }
          HybridSearchRequest parsed;
          try {
            parsed = HybridSearchRequest.parseFrom(mutated);
          } catch (InvalidProtocolBufferException e) {
            return;
          }
          assertThat(estimate(ByteString.copyFrom(mutated), parsed.getDescriptorForType()))
              .isGreaterThan(100L * parsed.getRequestsCount());
        });
  }

  @Test
  void countsDeclaredFieldsWithAnotherWireTypeAsUnknown() throws InvalidProtocolBufferException {
    // Field 1 is a message, not a number.
    assertThat(
            expandsMoreThan(30, InsertRequest.parseFrom(repeat(ByteString.fromHex("0801"), MANY))))
        .isTrue();
  }

  @Test
  void countsTheGrowthOfFloatsThatCannotBeExtracted() {
    ByteString run = delimited(1, ByteString.copyFrom(new byte[4 * MANY]));
    ByteString insert = delimited(5, delimited(4, delimited(2, run.concat(run))));

    assertThat(estimate(insert, InsertRequest.getDescriptor()))
        .isGreaterThan(5 * insert.size() / 2);
  }

  @Test
  void countsTwoBytesPerCharacterOfWideStrings() {
    assertThat(
            expandsMoreThan(
                5, SearchRequest.newBuilder().setDsl("a".repeat(MANY) + "\u20ac").build()))
        .isTrue();
  }
}
