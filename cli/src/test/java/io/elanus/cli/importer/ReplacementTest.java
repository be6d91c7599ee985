package io.elanus.cli.importer;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.DefinitionDiff;
import io.elanus.cli.source.SchemaMerge;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.proto.common.ConsistencyLevel;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ReplacementTest {
  private static final FieldSchema KEY =
      FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  private static final FieldSchema VECTOR =
      FieldSchema.of(0, "vector", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));

  /// The components of a record of the catalog, separated by spaces.
  ///
  /// @param handled those that a replacement keeps, or names if it cannot
  /// @param other identities, times, and the state of the replaced rows
  private record Parts(Class<?> type, String handled, String other) {}

  @Test
  void everyPartOfADefinitionIsKeptOrNamed() {
    List<Parts> classified =
        List.of(
            new Parts(CollectionDefinition.class, "description indexes partitions", ""),
            // The server passes the policies on when it swaps the collections.
            new Parts(
                CollectionMeta.class,
                "schema vchannels partitions options policies",
                "owner createdTs updateTs"),
            new Parts(CollectionMeta.Options.class, "consistency properties", ""),
            new Parts(
                CollectionSchema.class,
                "name description dynamicFieldEnabled fields structs functions",
                "version lastDropped"),
            new Parts(
                FieldSchema.class,
                "name description type elementType flags typeParams defaultValue",
                "id"),
            new Parts(
                FieldSchema.Flags.class,
                "primaryKey autoId partitionKey clusteringKey dynamic nullable functionOutput",
                ""),
            new Parts(StructSchema.class, "name description typeParams", "id"),
            new Parts(
                FunctionSchema.class, "name description type inputs outputs params", "id since"),
            new Parts(PartitionMeta.class, "name", "id createdTs"),
            new Parts(
                IndexMeta.class,
                "fieldId name userParams buildParams replacement",
                "id collectionId createdTs"),
            // The API does not report the loaded fields, so the guide says that all are loaded.
            new Parts(
                LoadMeta.class,
                "wholeCollection partitions replicas groups",
                "collectionId fields createdTs releasedTs"));

    for (Parts parts : classified) {
      assertThat(Stream.of(parts.type().getRecordComponents()).map(RecordComponent::getName))
          .as("keep or name a new part of %s in import --replace, then list it", parts.type())
          .containsExactlyInAnyOrder((parts.handled() + " " + parts.other()).strip().split(" "));
    }
  }

  @Test
  void namesWhatDependsOnAFieldThatTheInputLacks() {
    FieldSchema tenant =
        FieldSchema.of(0, "tenant", DataType.INT64).withFlags(FieldSchema.Flags.PARTITION_KEY);
    CollectionDefinition old =
        definition(
            Map.of(
                "partitionkey.isolation", "true",
                "ttl_field", "until",
                "elanus.upsert.versionField", "tenant",
                "owner", "ann"),
            tenant,
            FieldSchema.of(0, "until", DataType.TIMESTAMPTZ),
            FieldSchema.of(0, "added", DataType.BOOL).withFlags(FieldSchema.Flags.NULLABLE));

    assertThat(changes(old, definition(Map.of()), /* isExport= */ false))
        .containsExactly(
            "collection: elanus.upsert.versionField changes from tenant to unset",
            "collection: partitionkey.isolation changes from true to unset",
            "collection: ttl_field changes from until to unset",
            "field tenant: removed",
            "field until: removed");
  }

  @Test
  void anExportChangesNothingThatItsRowsDoNotRequire() {
    FieldSchema declared =
        new FieldSchema(
            new FieldId(0),
            "name",
            "of the bird",
            DataType.VARCHAR,
            /* elementType= */ null,
            FieldSchema.Flags.CLUSTERING_KEY,
            Map.of("max_length", "20", "mmap.enabled", "true"),
            new FieldSchema.DefaultValue.Text("none"));
    FieldSchema exported =
        FieldSchema.of(0, "name", DataType.VARCHAR)
            .withFlags(FieldSchema.Flags.PARTITION_KEY)
            .withTypeParams(Map.of("max_length", "10"));

    assertThat(
            changes(
                definition(Map.of("elanus.history.seconds", "0"), declared),
                definition(Map.of("elanus.history.seconds", "9", "owner", "bob"), exported),
                /* isExport= */ true))
        .isEmpty();
  }

  private static List<String> changes(
      CollectionDefinition old, CollectionDefinition fresh, boolean isExport) {
    SchemaMerge.Request request =
        new SchemaMerge.Request(
            isExport,
            /* embed= */ false,
            /* model= */ false,
            /* analyzer= */ false,
            /* omitted= */ Set.of(),
            /* typed= */ Set.of());
    return DefinitionDiff.between(
        old,
        new Replacement(old, /* replicas= */ List.of())
            .successor(fresh, request, /* metric= */ null, Map.of()));
  }

  private static CollectionDefinition definition(
      Map<String, String> properties, FieldSchema... more) {
    List<FieldSchema> fields = Stream.concat(Stream.of(KEY, VECTOR), Stream.of(more)).toList();
    CollectionDefinition plain =
        CollectionDefinition.of(
            new CollectionSchema(
                "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 0, fields),
            "L2");
    return new CollectionDefinition(
        plain.description().toBuilder()
            .setConsistencyLevel(ConsistencyLevel.Strong)
            .addAllProperties(KeyValuePairs.toList(properties))
            .build(),
        plain.indexes(),
        plain.partitions());
  }
}
