package io.elanus.frontend.rest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.JsonRows;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestReadOptions;
import io.elanus.frontend.rest.convert.RestSearchParams;
import io.elanus.role.proxy.api.SearchRequest;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/// Checks that well-formed JSON with invalid values is rejected with a specific error code, instead
/// of being ignored or causing an internal error.
class RestInputTest {
  /// 9e400 written out, which exceeds the range of both `long` and `double`.
  private static final String HUGE_INTEGER = "9" + "0".repeat(400);

  private static JsonNode json(String text) {
    return RestJson.JSON.readTree(text.replace('\'', '"'));
  }

  private static void assertRejected(ThrowingCallable call, ErrorCode code, String text) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            DbException.class, failure -> assertThat(failure.code()).isEqualTo(code))
        .hasMessageContaining(text);
  }

  @Test
  void rejectsIntegersBeyond64Bits() {
    JsonNode single = json("{'exprParams':{'x':99999999999999999999}}");
    JsonNode listed = json("{'exprParams':{'x':[1,-99999999999999999999]}}");

    assertRejected(
        () -> RestReadOptions.templates(single),
        ErrorCode.INCORRECT_PARAMETER_FORMAT,
        "exprParams x should be an integer");
    assertRejected(
        () -> RestReadOptions.templates(listed),
        ErrorCode.INCORRECT_PARAMETER_FORMAT,
        "exprParams x should be an integer");
    assertRejected(
        () -> JsonMembers.asLong("dimension", json(HUGE_INTEGER)),
        ErrorCode.INCORRECT_PARAMETER_FORMAT,
        "dimension should be an integer");
    assertThat(JsonMembers.asLong("jobID", json("9223372036854775807"))).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void acceptsOnlyObjectOrNullAsBody() {
    assertThat(RestHandler.parseObject("null".getBytes(StandardCharsets.UTF_8))).isEmpty();
    assertRejected(
        () -> RestHandler.parseObject("[]".getBytes(StandardCharsets.UTF_8)),
        ErrorCode.INCORRECT_PARAMETER_FORMAT,
        "should be a JSON object");
  }

  @Test
  void convertsOverflowingVectorComponentsToInfinity() {
    byte[] query =
        RestSearchParams.readQueries(json("[[1e39,-" + HUGE_INTEGER + ",2,0.5]]"))
            .values()
            .getFirst();

    ByteBuffer values = ByteBuffer.wrap(query).order(ByteOrder.LITTLE_ENDIAN);
    assertThat(values.getFloat()).isEqualTo(Float.POSITIVE_INFINITY);
    assertThat(values.getFloat()).isEqualTo(Float.NEGATIVE_INFINITY);
    assertThat(values.getFloat()).isEqualTo(2f);
    assertThat(values.getFloat()).isEqualTo(0.5f);
  }

  @Test
  void acceptsBothSpellingsOfIgnoreGrowing() {
    for (String name : List.of("ignoreGrowing", "ignore_growing")) {
      Map<String, String> params = new TreeMap<>();
      RestSearchParams.flatten(
          params, json("{'searchParams':{'" + name + "':true}}"), "searchParams");
      assertThat(params).containsEntry("ignore_growing", "true");
    }
  }

  @Test
  void acceptsEmbeddingListsOrSingleVectorsForVectorArrays() {
    FieldSchema field =
        new FieldSchema(
            new FieldId(101),
            "s[v]",
            "",
            DataType.ARRAY_OF_VECTOR,
            DataType.INT8_VECTOR,
            FieldSchema.Flags.NONE,
            Map.of("dim", "2"),
            /* defaultValue= */ null);
    CollectionSchema schema =
        new CollectionSchema(
            "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(field));

    SearchRequest.Queries lists =
        RestSearchParams.readQueries(json("[[[1,2],[3,4]],[[5,-6]]]"), schema, "s[v]");
    SearchRequest.Queries single =
        RestSearchParams.readQueries(json("[[1,2],[3,4]]"), schema, "s[v]");

    assertThat(lists.type()).isEqualTo(DataType.ARRAY_OF_VECTOR);
    assertThat(lists.elementType()).isEqualTo(DataType.INT8_VECTOR);
    assertThat(lists.values()).containsExactly(new byte[] {1, 2, 3, 4}, new byte[] {5, -6});
    assertThat(single.type()).isEqualTo(DataType.INT8_VECTOR);
    assertThat(single.values()).containsExactly(new byte[] {1, 2}, new byte[] {3, 4});
    assertRejected(
        () -> RestSearchParams.readQueries(json("[[[1,2]],[]]"), schema, "s[v]"),
        ErrorCode.PARAMETER_INVALID,
        "query is not a list of vectors");
  }

  @Test
  void rejectsJsonNumbersBeyondDoubleRange() {
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ true,
            /* version= */ 0,
            List.of(
                FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
                FieldSchema.of(101, "d", DataType.DOUBLE),
                FieldSchema.of(102, "j", DataType.JSON)));

    assertRejected(
        () -> read(schema, "{'id':1,'d':1,'j':{'a':[1e400]}}"),
        ErrorCode.INVALID_INSERT_DATA,
        "field j holds a number beyond the range of a double");
    assertRejected(
        () -> read(schema, "{'id':1,'d':1,'j':1,'more':-1e400}"),
        ErrorCode.INVALID_INSERT_DATA,
        "field more holds a number beyond the range of a double");
    // Row validation rejects this later, like any infinite value.
    assertThat(read(schema, "{'id':1,'d':" + HUGE_INTEGER + ",'j':1}").rows()).isEqualTo(1);
  }

  private static JsonRows read(CollectionSchema schema, String row) {
    return JsonRows.read(schema, json(row), JsonRows.Mode.INSERT);
  }

  @Test
  void rejectsMembersOfWrongType() {
    JsonNode call =
        json(
            "{'properties':5,'searchParams':[1],'inner':{'params':5},'flag':'maybe','one':1,'list':{}}");
    Map<String, String> params = new TreeMap<>();

    assertMalformed(
        () -> JsonMembers.getProperties(call, "properties"), "properties should be an object");
    assertMalformed(
        () -> RestSearchParams.flatten(params, call, "searchParams"), "searchParams should be");
    assertMalformed(
        () -> RestSearchParams.flatten(params, call, "inner"), "params should be an object");
    assertMalformed(() -> JsonMembers.getBoolean(call, "flag", true), "flag should be a boolean");
    assertMalformed(() -> JsonMembers.getBoolean(call, "one", true), "one should be a boolean");
    assertMalformed(
        () -> JsonMembers.getObjects(call, "list"), "list should be an array of objects");
    assertMalformed(
        () -> JsonMembers.getObjects(json("{'list':[{},7]}"), "list"),
        "list should be an array of");
    assertMalformed(
        () -> RestReadOptions.templates(json("{'exprParams':5}")),
        "exprParams should be an object");
  }

  private static void assertMalformed(ThrowingCallable call, String text) {
    assertRejected(call, ErrorCode.INCORRECT_PARAMETER_FORMAT, text);
  }

  @Test
  void treatsNullAndBlankMembersAsAbsent() {
    JsonNode call =
        json("{'properties':null,'flag':'FALSE','groupingField':'','functionScore':{}}");

    assertThat(JsonMembers.getProperties(call, "properties")).isEmpty();
    assertThat(JsonMembers.getObjects(call, "absent")).isEmpty();
    assertThat(JsonMembers.getBoolean(call, "flag", true)).isFalse();
    assertThat(JsonMembers.getBoolean(json("{'flag':'0'}"), "flag", true)).isFalse();
    RestSearchParams.rejectUnsupportedInSubSearch(call);
  }

  @Test
  void rejectsGroupingInSubSearch() {
    for (String body : List.of("{'groupingField':'x'}", "{'groupingField':5}")) {
      assertRejected(
          () -> RestSearchParams.rejectUnsupportedInSubSearch(json(body)),
          ErrorCode.PARAMETER_INVALID,
          "groupingField is not supported yet");
    }
  }
}
