package io.elanus.wire.meta;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the precedence of mmap and warm-up properties.
///
/// The schema has a scalar field, a vector field and a vector member of a struct. Expected values
/// read `LoadMode(isMapped, warmup)`, where null means unspecified.
class LoadModesTest {
  private static final FieldId NUMBER = new FieldId(101);
  private static final FieldId VECTOR = new FieldId(102);
  private static final FieldId MEMBER = new FieldId(103);
  private static final IndexId INDEX = new IndexId(7);

  /// Resolves the modes, given the properties of the collection, of the struct and of every field.
  private static LoadModes modes(
      Map<String, String> collection,
      Map<String, String> struct,
      Map<String, String> fields,
      IndexMeta... indexes) {
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            false,
            1,
            List.of(
                FieldSchema.of(NUMBER.value(), "n", DataType.INT64).withTypeParams(fields),
                FieldSchema.of(VECTOR.value(), "v", DataType.FLOAT_VECTOR).withTypeParams(fields),
                FieldSchema.of(MEMBER.value(), "s[m]", DataType.ARRAY_OF_VECTOR)
                    .withTypeParams(fields)),
            List.of(new StructSchema(new FieldId(104), "s", "", struct)));
    return LoadModes.of(
        new CollectionMeta(
            new CollectionMeta.Owner(new DatabaseId(1), "default", new CollectionId(2)),
            schema,
            List.of(),
            List.of(),
            new CollectionMeta.Options(ConsistencyLevel.BOUNDED, collection),
            HybridTs.ZERO,
            HybridTs.ZERO),
        List.of(indexes));
  }

  private static IndexMeta index(FieldId field, String type, Map<String, String> params) {
    return new IndexMeta(
        INDEX, new CollectionId(2), field, "i", params, Map.of("index_type", type), HybridTs.ZERO);
  }

  @Test
  void isUnspecifiedByDefault() {
    assertThat(modes(Map.of(), Map.of(), Map.of(), index(VECTOR, "HNSW", Map.of())))
        .isEqualTo(LoadModes.UNSPECIFIED);
  }

  @Test
  void fieldsInheritCollectionProperties() {
    LoadModes modes =
        modes(
            Map.of(
                "mmap.enabled", "false",
                "warmup.scalarField", "sync",
                "warmup.vectorField", "disable"),
            Map.of(),
            Map.of());

    assertThat(modes.of(CollectionSchema.TIMESTAMP))
        .isEqualTo(new LoadMode(false, WarmupPolicy.SYNC));
    assertThat(modes.of(NUMBER)).isEqualTo(new LoadMode(false, WarmupPolicy.SYNC));
    assertThat(modes.of(VECTOR)).isEqualTo(new LoadMode(false, WarmupPolicy.DISABLE));
    assertThat(modes.of(MEMBER)).isEqualTo(new LoadMode(false, WarmupPolicy.DISABLE));
  }

  @Test
  void fieldOverridesStructOverridesCollection() {
    Map<String, String> collection = Map.of("mmap.enabled", "false", "warmup.vectorField", "sync");
    Map<String, String> struct = Map.of("mmap.enabled", "true", "warmup", "async");

    assertThat(modes(collection, struct, Map.of()).of(MEMBER))
        .isEqualTo(new LoadMode(true, WarmupPolicy.ASYNC));
    assertThat(modes(collection, struct, Map.of()).of(VECTOR))
        .isEqualTo(new LoadMode(false, WarmupPolicy.SYNC));
    assertThat(modes(collection, struct, Map.of("mmap_enabled", "false")).of(MEMBER))
        .isEqualTo(new LoadMode(false, WarmupPolicy.ASYNC));
    assertThat(modes(collection, struct, Map.of("warmup", "disable")).of(MEMBER))
        .isEqualTo(new LoadMode(true, WarmupPolicy.DISABLE));
  }

  @Test
  void indexesInheritWarmupButNotMmap() {
    Map<String, String> collection =
        Map.of(
            "mmap.enabled", "false",
            "warmup.scalarIndex", "disable",
            "warmup.vectorIndex", "async");

    assertThat(modes(collection, Map.of(), Map.of(), index(NUMBER, "INVERTED", Map.of())).of(INDEX))
        .isEqualTo(new LoadMode(null, WarmupPolicy.DISABLE));
    assertThat(modes(collection, Map.of(), Map.of(), index(VECTOR, "HNSW", Map.of())).of(INDEX))
        .isEqualTo(new LoadMode(null, WarmupPolicy.ASYNC));
    Map<String, String> own = Map.of("mmap.enabled", "false", "warmup", "sync");
    assertThat(modes(collection, Map.of(), Map.of(), index(VECTOR, "HNSW", own)).of(INDEX))
        .isEqualTo(new LoadMode(false, WarmupPolicy.SYNC));
    assertThat(modes(collection, Map.of(), Map.of(), index(VECTOR, "DISKANN", own)).of(INDEX))
        .isEqualTo(new LoadMode(true, WarmupPolicy.SYNC));
  }

  @Test
  void readsEveryBooleanSpellingOfMmap() {
    Map.of("1", true, "t", true, "True", true, "0", false, "f", false, "False", false)
        .forEach((text, expected) -> {
          IndexMeta index = index(VECTOR, "HNSW", Map.of("mmap.enabled", text));
          assertThat(modes(Map.of(), Map.of(), Map.of(), index).of(INDEX).isMapped())
              .as(text)
              .isEqualTo(expected);
        });
  }

  @Test
  void roundTripsThroughJson() {
    LoadModes modes =
        modes(
            Map.of("mmap.enabled", "false"),
            Map.of(),
            Map.of(),
            index(VECTOR, "HNSW", Map.of("warmup", "async")));

    assertThat(WireJson.read(WireJson.write(modes), LoadModes.class)).isEqualTo(modes);
  }

  @Test
  void loadRequestCarriesModes() {
    SegmentMeta segment =
        SegmentMeta.flushed(
            new SegmentId(3),
            new SegmentMeta.Location(
                new CollectionId(2),
                new PartitionId(4),
                new VChannel("by-dev-rootcoord-dml_0_2v0")),
            "segments/2/4/3",
            SegmentStats.EMPTY);
    LoadModes modes = modes(Map.of("mmap.enabled", "false"), Map.of(), Map.of());
    LoadSegment load = new LoadSegment(segment, List.of(), modes);
    String json = new String(WireJson.write(load), StandardCharsets.UTF_8);

    assertThat(WireJson.read(json.getBytes(StandardCharsets.UTF_8), LoadSegment.class))
        .isEqualTo(load);
  }

  @Test
  void rejectsUnknownWarmupPolicies() {
    for (String text : List.of("", "Sync", "DISABLE", "true")) {
      assertThatThrownBy(() -> WarmupPolicy.check(text, "invalid warmup params"))
          .hasMessageStartingWith("invalid warmup params: invalid warmup policy: " + text);
    }
    assertThat(WarmupPolicy.of("async")).isEqualTo(WarmupPolicy.ASYNC);
  }
}
