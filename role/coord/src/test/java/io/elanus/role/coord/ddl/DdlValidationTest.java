package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.alias;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.dropPartition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.load;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.partition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.release;
import static io.elanus.role.coord.fixture.CoordinatorFixture.rename;
import static io.elanus.role.coord.fixture.CoordinatorFixture.schema;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.CatalogService.FindAlias;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.CatalogService.ListAliases;
import io.elanus.wire.service.CatalogService.ListCollections;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DdlRequest.AddField;
import io.elanus.wire.service.DdlRequest.AlterAlias;
import io.elanus.wire.service.DdlRequest.AlterCollection;
import io.elanus.wire.service.DdlRequest.AlterField;
import io.elanus.wire.service.DdlRequest.CreateCollection;
import io.elanus.wire.service.DdlRequest.CreateDatabase;
import io.elanus.wire.service.DdlRequest.DropAlias;
import io.elanus.wire.service.DdlRequest.DropDatabase;
import io.elanus.wire.service.DdlRequest.DropIndex;
import io.elanus.wire.service.DdlRequest.RenameCollection;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests the effects and errors of database, collection, alias, partition, index and load DDL.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash. The fixture's collections have the primary key `id`, the vector field `vec` and, by
/// default, one shard.
class DdlValidationTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();
  private final CoordinatorFixture.Instance instance = fixture.start();

  private void assertRejected(DdlRequest request, ErrorCode code, String text) {
    DbException rejected = instance.expectFailure(request);
    assertThat(rejected.code()).as("%s", rejected).isEqualTo(code);
    assertThat(rejected).hasMessageContaining(text);
  }

  private static FieldSchema field(String name, DataType type, boolean nullable) {
    return FieldSchema.of(0, name, type).withFlags(FieldSchema.Flags.NONE.nullable(nullable));
  }

  private static CreateCollection withPartitionKey(String name, int partitions) {
    FieldSchema key =
        FieldSchema.of(0, "key", DataType.INT64).withFlags(FieldSchema.Flags.PARTITION_KEY);
    return new CreateCollection(
        DB,
        schema(name, key),
        /* shards= */ 1,
        partitions,
        new CreateCollection.Options(ConsistencyLevel.STRONG, Map.of()));
  }

  private static DdlRequest setProperty(String collection, String key, String value) {
    return new AlterCollection(DB, collection, Map.of(key, value), List.of());
  }

  // Collections.

  @Test
  void createAssignsIdsPartitionsChannelsAndDefaults() {
    CollectionSchema base = schema("c", field("title", DataType.VARCHAR, /* nullable= */ true));
    CollectionSchema dynamic =
        new CollectionSchema("c", "", /* dynamicFieldEnabled= */ true, 0, base.fields());

    var response = instance.ddl(newCollection(dynamic, /* shards= */ 2));

    CollectionMeta meta = instance.collection("c");
    assertThat(meta.schema().fields())
        .extracting(f -> f.id().value() + ":" + f.name())
        .containsExactly("100:id", "101:vec", "102:title", "103:$meta");
    FieldSchema last = meta.schema().fields().getLast();
    assertThat(last.isDynamic()).isTrue();
    assertThat(last.type()).isEqualTo(DataType.JSON);
    assertThat(meta.partitions()).extracting(PartitionMeta::name).containsExactly("_default");
    assertThat(meta.partitions().getFirst().createdTs()).isEqualTo(meta.createdTs());
    assertThat(meta.vchannels()).hasSize(2).doesNotHaveDuplicates();
    assertThat(meta.options().properties()).containsEntry("timezone", "UTC");
    assertThat(meta.schema().version()).isZero();
    assertThat(meta.updateTs()).isEqualTo(response.effectiveTs());
    assertThat(meta.updateTs()).isEqualTo(fixture.wal.log().getLast().timeTick());
    assertThat(instance.coordinator.catalogView().startPositions(meta.id()))
        .extracting(start -> start.vchannel())
        .containsExactlyElementsOf(meta.vchannels());
  }

  @Test
  void identicalCreateIsNoOp() {
    instance.ddl(newCollection("c"));
    int appended = fixture.wal.log().size();

    instance.ddl(newCollection("c"));

    assertThat(fixture.wal.log()).hasSize(appended);
    assertRejected(
        newCollection(schema("c"), /* shards= */ 2),
        ErrorCode.PARAMETER_INVALID,
        "create duplicate collection with different parameters, collection: c");
  }

  /// Eight collections of two shards fill the 16 PChannels in order, so dropping `c3` frees
  /// channels 6 and 7.
  @Test
  void placesShardsOnLeastLoadedPChannels() {
    for (int i = 0; i < 8; i++) {
      instance.ddl(newCollection(schema("c" + i), /* shards= */ 2));
    }
    List<String> used =
        instance.coordinator.catalogView().collections().stream()
            .flatMap(meta -> meta.vchannels().stream())
            .map(vchannel -> vchannel.pchannel().name())
            .toList();
    assertThat(used).hasSize(16).doesNotHaveDuplicates();

    instance.ddl(drop("c3"));
    instance.ddl(newCollection(schema("d"), /* shards= */ 2));

    assertThat(instance.collection("d").vchannels())
        .extracting(vchannel -> vchannel.pchannel().name())
        .containsExactly("by-dev-rootcoord-dml_6", "by-dev-rootcoord-dml_7");
  }

  @Test
  void rejectsInvalidSchemas() {
    CollectionSchema twice = schema("c", field("vec", DataType.INT64, /* nullable= */ false));
    assertRejected(
        newCollection(twice, /* shards= */ 1),
        ErrorCode.PARAMETER_INVALID,
        "duplicated field name vec found");
    CollectionSchema system = schema("c", field("RowID", DataType.INT64, /* nullable= */ false));
    assertRejected(
        newCollection(system, /* shards= */ 1),
        ErrorCode.PARAMETER_INVALID,
        "schema contains system field");
    FieldSchema pk = schema("c").fields().getFirst();
    assertRejected(
        newCollection(
            new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 0, List.of(pk)),
            /* shards= */ 1),
        ErrorCode.PARAMETER_INVALID,
        "schema does not contain vector field");
    FieldSchema vector = schema("c").fields().getLast();
    assertRejected(
        newCollection(
            new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 0, List.of(vector)),
            /* shards= */ 1),
        ErrorCode.PARAMETER_MISSING,
        "primary key is not specified");
    assertRejected(
        newCollection(schema("c"), /* shards= */ 17),
        ErrorCode.PARAMETER_INVALID,
        "shard num (17) exceeds max configuration (16)");
  }

  @Test
  void unknownDatabaseFailsCreateButNotDrop() {
    CreateCollection elsewhere =
        new CreateCollection(
            "nope",
            schema("c"),
            /* shards= */ 1,
            /* partitions= */ 0,
            new CreateCollection.Options(ConsistencyLevel.STRONG, Map.of()));
    assertRejected(elsewhere, ErrorCode.DATABASE_NOT_FOUND, "database not found[database=nope]");
    instance.ddl(new DdlRequest.DropCollection("nope", "c"));
  }

  @Test
  void dropCollectionIsIdempotent() {
    instance.ddl(newCollection("c"));

    instance.ddl(drop("c"));
    instance.ddl(drop("c"));

    assertThat(instance.find(DB, "c")).isNull();
    assertThatThrownBy(() -> instance.view("c"))
        .hasMessage("collection not found[database=default][collection=c]");
  }

  @Test
  void recreatedCollectionGetsNewId() {
    instance.ddl(newCollection("c"));
    CollectionMeta before = instance.collection("c");
    instance.ddl(drop("c"));

    instance.ddl(newCollection("c"));

    CollectionMeta after = instance.collection("c");
    assertThat(after.id()).isNotEqualTo(before.id());
    assertThat(after.createdTs().isAfter(before.updateTs())).isTrue();
  }

  @Test
  void enforcesCatalogLimits() {
    CoordinatorFixture small = new CoordinatorFixture();
    CoordConfig defaults = CoordConfig.DEFAULT;
    small.config =
        new CoordConfig(
            defaults.channels(),
            new CoordConfig.Limits(
                /* maxPartitions= */ 3,
                /* maxDatabases= */ 2,
                /* maxCapacity= */ 6,
                /* maxCollections= */ 4,
                /* maxCollectionsPerDatabase= */ 3,
                /* maxResourceGroups= */ 1024),
            defaults.broadcasts(),
            defaults.users(),
            defaults.roles(),
            defaults.groups(),
            defaults.drops(),
            defaults.writes(),
            defaults.indexes(),
            defaults.time());
    CoordinatorFixture.Instance limited = small.start();
    limited.ddl(new CreateDatabase("other", Map.of()));
    DbException databases = limited.expectFailure(new CreateDatabase("third", Map.of()));
    assertThat(databases.code()).isEqualTo(ErrorCode.DATABASE_NUM_LIMIT);
    assertThat(databases).hasMessage("exceeded the limit number of database[limit=2]");
    limited.ddl(newCollection("a"));
    limited.ddl(partition("a", "p1"));
    limited.ddl(partition("a", "p2"));
    assertThat(limited.expectFailure(partition("a", "p3")))
        .hasMessageContaining("partition number (3) exceeds max configuration (3), collection: a");
    assertThat(limited.expectFailure(newCollection(schema("b"), /* shards= */ 4)))
        .hasMessageContaining("exceeding the max general capacity")
        .hasMessageContaining("general capacity exceeded[newGeneralSize=7][generalCapacity=6]");
    limited.ddl(newCollection("b"));
    limited.ddl(newCollection("c"));
    DbException collections = limited.expectFailure(newCollection("d"));
    assertThat(collections.code()).isEqualTo(ErrorCode.COLLECTION_NUM_LIMIT);
    assertThat(collections)
        .hasMessage("exceeded the limit number of collections[dbName=default][limit=3]");
  }

  @Test
  void inFlightCreationsCountAgainstLimits() {
    CoordinatorFixture small = new CoordinatorFixture();
    CoordConfig defaults = CoordConfig.DEFAULT;
    small.config =
        new CoordConfig(
            defaults.channels(),
            new CoordConfig.Limits(
                /* maxPartitions= */ 1024,
                /* maxDatabases= */ 64,
                /* maxCapacity= */ 65536,
                /* maxCollections= */ 2,
                /* maxCollectionsPerDatabase= */ 65536,
                /* maxResourceGroups= */ 1024),
            defaults.broadcasts(),
            defaults.users(),
            defaults.roles(),
            defaults.groups(),
            defaults.drops(),
            defaults.writes(),
            defaults.indexes(),
            defaults.time());
    CoordinatorFixture.Instance limited = small.start();
    var sent =
        List.of(
            limited.send(newCollection("a")),
            limited.send(newCollection("b")),
            limited.send(newCollection("c")));
    limited.threads.pump();

    assertThat(sent.stream().filter(f -> f.isCompletedExceptionally())).hasSize(1);
    assertThat(limited.coordinator.catalogView().collections()).hasSize(2);
  }

  // Rename.

  @Test
  void renameKeepsTheIdAndFreesTheOldName() {
    instance.ddl(newCollection("c"));
    CollectionMeta before = instance.collection("c");

    instance.ddl(rename("c", "d"));

    CollectionMeta after = instance.collection("d");
    assertThat(after.id()).isEqualTo(before.id());
    assertThat(after.updateTs()).isEqualTo(before.updateTs());
    assertThat(instance.find(DB, "c")).isNull();
    instance.ddl(newCollection("c"));
    assertThat(instance.proxies.invalidated)
        .anyMatch(call -> call.names().contains("c") && call.collectionId().equals(after.id()));
  }

  @Test
  void rejectsInvalidRenames() {
    instance.ddl(newCollection("c"));
    instance.ddl(newCollection("d"));
    instance.ddl(alias("c", "al"));
    instance.ddl(new CreateDatabase("other", Map.of()));

    assertRejected(
        rename("c", "c"),
        ErrorCode.PARAMETER_INVALID,
        "collection name or database name should be different");
    assertRejected(rename("nope", "x"), ErrorCode.COLLECTION_NOT_FOUND, "collection not found");
    assertRejected(
        rename("al", "x"),
        ErrorCode.PARAMETER_INVALID,
        "unsupported use an alias to rename collection, alias:al");
    assertRejected(
        rename("d", "al"),
        ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT,
        "[database=default][alias=al]");
    assertRejected(
        rename("c", "d"),
        ErrorCode.PARAMETER_INVALID,
        "duplicated new collection name default:d with other collection name or alias");
    assertRejected(
        new RenameCollection(DB, "c", "nope", "c"),
        ErrorCode.DATABASE_NOT_FOUND,
        "database not found[database=nope]");
    assertRejected(
        new RenameCollection(DB, "c", "other", "c"),
        ErrorCode.PARAMETER_INVALID,
        "fail to rename db name, must drop all aliases of this collection before rename");

    instance.ddl(new RenameCollection(DB, "d", "other", "d"));
    CollectionMeta moved = requireNonNull(instance.find("other", "d"));
    assertThat(moved.owner().databaseName()).isEqualTo("other");
    assertThat(instance.find(DB, "d")).isNull();
  }

  @Test
  void concurrentRenameAndCreateCannotShareName() {
    instance.ddl(newCollection("c"));

    var renamed = instance.send(rename("c", "d"));
    var created = instance.send(newCollection(schema("d"), /* shards= */ 2));
    instance.threads.pump();

    assertThat(renamed.isCompletedExceptionally()).isNotEqualTo(created.isCompletedExceptionally());
    assertThat(instance.collection("d").shards())
        .isEqualTo(renamed.isCompletedExceptionally() ? 2 : 1);
  }

  // Aliases.

  @Test
  void createsAltersAndDropsAlias() {
    instance.ddl(newCollection("c"));
    instance.ddl(newCollection("d"));

    instance.ddl(alias("c", "al"));
    instance.ddl(alias("c", "al"));

    assertThat(instance.collection("al").name()).isEqualTo("c");
    assertThat(instance.view("c").aliases()).containsExactly("al");
    assertRejected(
        alias("d", "al"), ErrorCode.ALIAS_ALREADY_EXIST, "al is alias to another collection: c");
    instance.ddl(new AlterAlias(DB, "d", "al"));
    assertThat(instance.collection("al").name()).isEqualTo("d");
    assertThat(instance.view("c").aliases()).isEmpty();
    instance.ddl(new DropAlias(DB, "al"));
    instance.ddl(new DropAlias(DB, "al"));
    assertThat(instance.find(DB, "al")).isNull();
  }

  @Test
  void rejectsInvalidAliasRequests() {
    instance.ddl(newCollection("c"));
    instance.ddl(newCollection("d"));
    instance.ddl(alias("c", "al"));

    assertRejected(
        alias("c", "d"),
        ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT,
        "alias and collection name conflict");
    assertRejected(
        newCollection("al"),
        ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT,
        "[database=default][alias=al]");
    assertRejected(alias("nope", "x"), ErrorCode.COLLECTION_NOT_FOUND, "collection not found");
    assertRejected(
        new AlterAlias(DB, "c", "x"),
        ErrorCode.ALIAS_NOT_FOUND,
        "alias not found[database=default][alias=x]");
    assertRejected(
        new AlterAlias(DB, "nope", "al"), ErrorCode.COLLECTION_NOT_FOUND, "collection not found");
    assertRejected(
        drop("al"), ErrorCode.PARAMETER_INVALID, "cannot drop the collection via alias = al");
    assertRejected(
        drop("c"),
        ErrorCode.PARAMETER_INVALID,
        "unable to drop the collection [c] because it has associated aliases [al], please remove"
            + " all aliases before dropping the collection");
  }

  @Test
  void listsAliases() {
    instance.ddl(newCollection("c"));
    instance.ddl(newCollection("d"));
    instance.ddl(alias("c", "b2"));
    instance.ddl(alias("c", "b1"));
    instance.ddl(alias("d", "b3"));

    var all =
        instance.threads.await(
            instance.coordinator.catalog().aliases(CONTEXT, new ListAliases(DB, null)));
    var own =
        instance.threads.await(
            instance.coordinator.catalog().aliases(CONTEXT, new ListAliases(DB, "c")));
    assertThat(all.aliases()).extracting(v -> v.alias().alias()).containsExactly("b1", "b2", "b3");
    assertThat(own.aliases()).extracting(v -> v.collectionName()).containsExactly("c", "c");
    assertThatThrownBy(() ->
            instance.threads.await(
                instance.coordinator.catalog().alias(CONTEXT, new FindAlias(DB, "x"))))
        .hasMessage("alias not found[database=default][alias=x]");
  }

  // Partitions.

  @Test
  void createsAndDropsPartitions() {
    instance.ddl(newCollection("c"));

    instance.ddl(partition("c", "p"));
    instance.ddl(partition("c", "p"));

    assertThat(instance.collection("c").partitions())
        .extracting(PartitionMeta::name)
        .containsExactly("_default", "p");
    instance.ddl(dropPartition("c", "p"));
    instance.ddl(dropPartition("c", "p"));
    assertThat(instance.collection("c").partitions()).hasSize(1);
    assertRejected(
        dropPartition("c", "_default"),
        ErrorCode.PARAMETER_INVALID,
        "default partition cannot be deleted");
    assertRejected(
        dropPartition("nope", "p"), ErrorCode.COLLECTION_NOT_FOUND, "collection not found");
    assertRejected(partition("nope", "p"), ErrorCode.COLLECTION_NOT_FOUND, "collection not found");
  }

  @Test
  void partitionKeyModeRejectsManualPartitions() {
    instance.ddl(withPartitionKey("k", /* partitions= */ 0));
    instance.ddl(withPartitionKey("k3", /* partitions= */ 3));

    assertThat(instance.collection("k").partitions()).hasSize(16);
    assertThat(instance.collection("k3").partitions())
        .extracting(PartitionMeta::name)
        .containsExactly("_default_0", "_default_1", "_default_2");
    assertRejected(
        partition("k", "p"),
        ErrorCode.PARAMETER_INVALID,
        "disable create partition if partition key mode is used");
    assertRejected(
        dropPartition("k", "_default_1"),
        ErrorCode.PARAMETER_INVALID,
        "disable drop partition if partition key mode is used");
    instance.ddl(index("k", "vec", ""));
    assertRejected(
        load("k", "_default_1"),
        ErrorCode.PARAMETER_INVALID,
        "disable load partitions if partition key mode is used");
    assertRejected(
        release("k", "_default_1"),
        ErrorCode.PARAMETER_INVALID,
        "disable release partitions if partition key mode is used");
  }

  @Test
  void loadedPartitionCannotBeDropped() {
    instance.ddl(newCollection("c"));
    instance.ddl(partition("c", "p"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(load("c"));

    assertRejected(
        dropPartition("c", "p"),
        ErrorCode.PARAMETER_INVALID,
        "partition cannot be dropped, partition is loaded, please release it first");
    instance.ddl(release("c", "p"));
    instance.ddl(dropPartition("c", "p"));
  }

  /// Delegators reject iterators that are older than `releasedTs`.
  @Test
  void newLoadKnowsOfAnEarlierPartitionDrop() {
    instance.ddl(newCollection("c"));
    instance.ddl(partition("c", "p"));
    instance.ddl(index("c", "vec", ""));
    LoadMeta first = loadAndRelease(instance);
    assertThat(loadAndRelease(instance).releasedTs()).isNull();

    instance.ddl(dropPartition("c", "p"));

    LoadMeta second = loadAndRelease(instance);
    assertThat(second.releasedTs()).isStrictlyBetween(first.createdTs(), second.createdTs());
    assertThat(loadAndRelease(fixture.start()).releasedTs()).isEqualTo(second.releasedTs());
  }

  private static LoadMeta loadAndRelease(CoordinatorFixture.Instance active) {
    active.ddl(load("c"));
    LoadMeta load = active.coordinator.catalogView().load(active.collection("c").id());
    active.ddl(release("c"));
    return requireNonNull(load);
  }

  // Databases.

  @Test
  void rejectsInvalidDatabaseRequests() {
    instance.ddl(new CreateDatabase("other", Map.of()));
    assertRejected(
        new CreateDatabase("other", Map.of()),
        ErrorCode.PARAMETER_INVALID,
        "database already exist: other");
    assertRejected(
        new DropDatabase(DB), ErrorCode.PARAMETER_INVALID, "can not drop default database");
    CreateCollection inside =
        new CreateCollection(
            "other",
            schema("c"),
            /* shards= */ 1,
            /* partitions= */ 0,
            new CreateCollection.Options(ConsistencyLevel.STRONG, Map.of()));
    instance.ddl(inside);
    assertRejected(
        new DropDatabase("other"),
        ErrorCode.PARAMETER_INVALID,
        "database:other not empty, must drop all collections before drop database");
    instance.ddl(new DdlRequest.DropCollection("other", "c"));
    instance.ddl(new DropDatabase("other"));
    instance.ddl(new DropDatabase("other"));
    assertThatThrownBy(() ->
            instance.threads.await(
                instance.coordinator.catalog().collections(CONTEXT, new ListCollections("other"))))
        .hasMessage("database not found[database=other]");
  }

  // Properties and fields.

  @Test
  void setsAndDeletesProperties() {
    instance.ddl(newCollection("c"));
    instance.ddl(setProperty("c", "collection.ttl.seconds", "60"));
    instance.ddl(setProperty("c", "collection.description", "about"));
    instance.ddl(setProperty("c", "consistency_level", "Strong"));

    CollectionMeta meta = instance.collection("c");
    assertThat(meta.options().properties()).containsEntry("collection.ttl.seconds", "60");
    assertThat(meta.schema().description()).isEqualTo("about");
    assertThat(meta.options().consistency()).isEqualTo(ConsistencyLevel.STRONG);
    instance.ddl(new AlterCollection(DB, "c", Map.of(), List.of("collection.ttl.seconds")));
    assertThat(instance.collection("c").options().properties())
        .doesNotContainKey("collection.ttl.seconds");
    assertRejected(
        setProperty("c", "collection.ttl.seconds", "x"),
        ErrorCode.PARAMETER_INVALID,
        "TTL is not a valid positive integer");
    assertRejected(
        setProperty("c", "timezone", "Mars/Base"),
        ErrorCode.PARAMETER_INVALID,
        "invalid IANA Time Zone ID: Mars/Base");
    assertRejected(
        new AlterCollection(DB, "c", Map.of("a", "b"), List.of("d")),
        ErrorCode.PARAMETER_INVALID,
        "cannot provide both DeleteKeys and ExtraParams");
  }

  @Test
  void rejectsOversizedChangeAndReleasesLocks() {
    instance.ddl(newCollection("c"));

    assertRejected(
        setProperty("c", "notes", "x".repeat(2_000_000)),
        ErrorCode.PARAMETER_TOO_LARGE,
        "the limit is 1048576");

    instance.ddl(setProperty("c", "notes", "x".repeat(1_000_000)));
    instance.ddl(partition("c", "p"));
    assertThat(fixture.start().collection("c")).isEqualTo(instance.collection("c"));
  }

  @Test
  void rejectsMmapChangeWhileLoaded() {
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(setProperty("c", "mmap.enabled", "true"));
    instance.ddl(load("c"));

    assertRejected(
        setProperty("c", "mmap.enabled", "false"),
        ErrorCode.COLLECTION_LOADED,
        "can not alter mmap properties if collection loaded: collection already loaded");
    assertRejected(
        new DdlRequest.AlterIndex(DB, "c", "no", Map.of("mmap.enabled", "true"), List.of()),
        ErrorCode.COLLECTION_LOADED,
        "can't alter index on loaded collection, please release the collection first");
  }

  @Test
  void altersFieldMmapAndWarmup() {
    instance.ddl(newCollection("c"));

    instance.ddl(
        new AlterField(
            DB, "c", "vec", Map.of("mmap_enabled", "false", "warmup", "async"), List.of()));
    assertThat(vectorParams())
        .containsEntry("mmap.enabled", "false")
        .containsEntry("warmup", "async");
    assertRejected(
        new AlterField(DB, "c", "vec", Map.of("warmup", "Sync"), List.of()),
        ErrorCode.PARAMETER_INVALID,
        "invalid warmup policy: Sync");
    instance.ddl(new AlterField(DB, "c", "vec", Map.of(), List.of("mmap_enabled", "warmup")));
    assertThat(vectorParams()).doesNotContainKeys("mmap.enabled", "mmap_enabled", "warmup");
  }

  private Map<String, String> vectorParams() {
    return requireNonNull(instance.collection("c").schema().field("vec")).typeParams();
  }

  @Test
  void enablesDynamicFieldAfterCreation() {
    instance.ddl(newCollection("c"));

    instance.ddl(setProperty("c", "dynamicfield.enabled", "true"));

    CollectionMeta meta = instance.collection("c");
    assertThat(meta.schema().dynamicFieldEnabled()).isTrue();
    assertThat(meta.schema().version()).isEqualTo(1);
    assertThat(meta.schema().dynamicField()).isNotNull();
    assertThat(meta.schema().fields().getLast().isNullable()).isTrue();
    assertThat(meta.updateTs().isAfter(meta.createdTs())).isTrue();
    assertRejected(
        setProperty("c", "dynamicfield.enabled", "false"),
        ErrorCode.PARAMETER_INVALID,
        "dynamic schema cannot supported to be disabled");
  }

  @Test
  void addFieldPrecedesDynamicFieldAndBumpsVersion() {
    instance.ddl(
        newCollection(
            new CollectionSchema("c", "", /* dynamicFieldEnabled= */ true, 0, schema("c").fields()),
            /* shards= */ 1));
    CollectionMeta before = instance.collection("c");

    instance.ddl(new AddField(DB, "c", field("extra", DataType.INT32, /* nullable= */ true)));

    CollectionMeta after = instance.collection("c");
    assertThat(after.schema().fields())
        .extracting(f -> f.id().value() + ":" + f.name())
        .containsExactly("100:id", "101:vec", "103:extra", "102:$meta");
    assertThat(after.schema().version()).isEqualTo(1);
    assertThat(after.updateTs().isAfter(before.updateTs())).isTrue();
    assertRejected(
        new AddField(DB, "c", field("x", DataType.INT32, /* nullable= */ false)),
        ErrorCode.PARAMETER_INVALID,
        "added field must be nullable, please check it, field name = x");
    assertRejected(
        new AddField(DB, "c", field("extra", DataType.INT32, /* nullable= */ true)),
        ErrorCode.PARAMETER_INVALID,
        "duplicate field name: extra");
  }

  /// With `id` and `vec`, 61 more fields leave room for exactly one within the limit of 64.
  @Test
  void dynamicFieldDoesNotCountTowardFieldLimit() {
    FieldSchema[] many =
        IntStream.range(0, 61)
            .mapToObj(i -> field("f" + i, DataType.INT32, /* nullable= */ true))
            .toArray(FieldSchema[]::new);
    instance.ddl(
        newCollection(
            new CollectionSchema(
                "c", "", /* dynamicFieldEnabled= */ true, 0, schema("c", many).fields()),
            /* shards= */ 1));

    instance.ddl(new AddField(DB, "c", field("last", DataType.INT32, /* nullable= */ true)));

    assertRejected(
        new AddField(DB, "c", field("more", DataType.INT32, /* nullable= */ true)),
        ErrorCode.PARAMETER_INVALID,
        "The number of fields has reached the maximum value 64");
  }

  @Test
  void altersOnlyAllowedFieldParameters() {
    FieldSchema title =
        field("title", DataType.VARCHAR, /* nullable= */ false)
            .withTypeParams(Map.of("max_length", "10"));
    instance.ddl(newCollection(schema("c", title), /* shards= */ 1));

    instance.ddl(new AlterField(DB, "c", "title", Map.of("max_length", "99"), List.of()));

    FieldSchema after = requireNonNull(instance.collection("c").schema().field("title"));
    assertThat(after.maxLengthBytes()).isEqualTo(99);
    assertRejected(
        new AlterField(DB, "c", "title", Map.of("dim", "1"), List.of()),
        ErrorCode.PARAMETER_INVALID,
        "dim does not allow update in collection field param");
    assertRejected(
        new AlterField(DB, "c", "nope", Map.of("max_length", "1"), List.of()),
        ErrorCode.PARAMETER_INVALID,
        "field nope does not exist in collection c");
  }

  // Indexes and loads.

  @Test
  void rejectsInvalidIndexRequests() {
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(index("c", "vec", "vec"));

    CollectionMeta meta = instance.collection("c");
    assertThat(instance.coordinator.catalogView().indexes(meta.id()))
        .extracting(IndexMeta::name)
        .containsExactly("vec");
    Map<String, String> other = Map.of("index_type", "HNSW", "metric_type", "L2");
    assertRejected(
        new DdlRequest.CreateIndex(DB, "c", "vec", "", other, other),
        ErrorCode.PARAMETER_INVALID,
        "at most one distinct index is allowed per field");
    assertRejected(
        index("c", "vec", "another"),
        ErrorCode.PARAMETER_INVALID,
        "CreateIndex failed: creating multiple indexes on same field is not supported");
    assertRejected(
        index("c", "nope", ""),
        ErrorCode.PARAMETER_INVALID,
        "cannot create index on non-exist field: nope");
    instance.ddl(load("c"));
    assertRejected(
        new DropIndex(DB, "c", "vec"),
        ErrorCode.PARAMETER_INVALID,
        "vector index cannot be dropped on loaded collection: " + meta.id());
    instance.ddl(release("c"));
    instance.ddl(new DropIndex(DB, "c", "vec"));
    instance.ddl(new DropIndex(DB, "c", "vec"));
    assertThat(instance.coordinator.catalogView().indexes(meta.id())).isEmpty();
  }

  @Test
  void validatesIndexProperties() {
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));

    for (Map<String, String> set :
        List.of(
            Map.of("nlist", "8"),
            Map.of("mmap.enabled", "maybe"),
            Map.of("indexoffsetcache.enabled", ""),
            Map.of("indexoffsetcache.enabled", "true"), // Not a BITMAP index.
            Map.of("warmup", "later"))) {
      assertThat(
              instance
                  .expectFailure(new DdlRequest.AlterIndex(DB, "c", "vec", set, List.of()))
                  .code())
          .as(set.toString())
          .isEqualTo(ErrorCode.PARAMETER_INVALID);
    }
    assertThat(
            instance
                .expectFailure(
                    new DdlRequest.AlterIndex(DB, "c", "vec", Map.of(), List.of("nlist")))
                .code())
        .isEqualTo(ErrorCode.PARAMETER_INVALID);
    instance.ddl(
        new DdlRequest.AlterIndex(
            DB, "c", "vec", Map.of("mmap.enabled", "True", "warmup", "disable"), List.of()));
  }

  @Test
  void unnamedJsonIndexesAreNamedByFieldAndPath() {
    CollectionSchema base = schema("c", FieldSchema.of(0, "doc", DataType.JSON));
    instance.ddl(
        newCollection(
            new CollectionSchema("c", "", /* dynamicFieldEnabled= */ true, 0, base.fields()),
            /* shards= */ 1));
    Map<String, String> user = Map.of("index_type", "INVERTED", "json_cast_type", "DOUBLE");
    for (String field : List.of("doc", "key")) {
      String key = field.equals("doc") ? "" : "/key";
      instance.ddl(
          new DdlRequest.CreateIndex(DB, "c", field, "", user, Map.of("json_path", key + "/a/0")));
    }
    instance.ddl(new DdlRequest.CreateIndex(DB, "c", "doc", "", user, user));

    assertThat(instance.coordinator.catalogView().indexes(instance.collection("c").id()))
        .extracting(IndexMeta::name)
        .containsExactly("doc/a/0", "$meta/key/a/0", "doc");
  }

  @Test
  void loadRequiresIndexOnEveryVectorField() {
    FieldSchema second =
        FieldSchema.of(0, "vec2", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "4"));
    instance.ddl(newCollection(schema("c", second), /* shards= */ 1));
    assertRejected(load("c"), ErrorCode.INDEX_NOT_FOUND, "index not found[collection=c]");

    instance.ddl(index("c", "vec", ""));
    assertRejected(
        load("c"),
        ErrorCode.PARAMETER_INVALID,
        "there is no vector index on field: [vec2], please create index firstly");

    instance.ddl(index("c", "vec2", ""));
    instance.ddl(load("c"));
  }

  @Test
  void newPartitionIsLoadedAfterAnotherWasReleased() {
    instance.ddl(newCollection("c"));
    instance.ddl(partition("c", "old"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(load("c"));
    instance.ddl(release("c", "old"));

    instance.ddl(partition("c", "new"));

    CollectionMeta meta = instance.collection("c");
    assertLoad(
        meta,
        /* wholeCollection= */ false,
        List.of(requireNonNull(meta.partition("_default")), requireNonNull(meta.partition("new"))));
  }

  @Test
  void loadsAndReleasesIndividualPartitions() {
    instance.ddl(newCollection("c"));
    instance.ddl(partition("c", "p"));
    instance.ddl(index("c", "vec", ""));
    CollectionMeta meta = instance.collection("c");
    PartitionMeta p = requireNonNull(meta.partition("p"));

    instance.ddl(load("c", "p"));
    assertLoad(meta, /* wholeCollection= */ false, List.of(p));
    instance.ddl(load("c", "_default"));
    assertLoad(meta, /* wholeCollection= */ false, meta.partitions());
    instance.ddl(release("c", "_default"));
    assertLoad(meta, /* wholeCollection= */ false, List.of(p));
    instance.ddl(release("c", "p"));
    assertThat(instance.coordinator.catalogView().load(meta.id())).isNull();
    assertRejected(
        load("c", "x"), ErrorCode.PARTITION_NOT_FOUND, "partition not found[partition=x]");
    instance.ddl(release("c"));

    instance.ddl(load("c"));
    instance.ddl(partition("c", "q"));
    assertLoad(meta, /* wholeCollection= */ true, instance.collection("c").partitions());
    assertRejected(
        new DdlRequest.Load(DB, "c", List.of("p"), /* replicas= */ 2, List.of()),
        ErrorCode.PARAMETER_INVALID,
        "can't change the replica number for loaded partitions");
  }

  private void assertLoad(
      CollectionMeta meta, boolean wholeCollection, List<PartitionMeta> partitions) {
    LoadMeta load = requireNonNull(instance.coordinator.catalogView().load(meta.id()));
    assertThat(load.wholeCollection()).isEqualTo(wholeCollection);
    assertThat(load.partitions())
        .containsExactlyInAnyOrderElementsOf(partitions.stream().map(PartitionMeta::id).toList());
  }

  @Test
  void loadFieldsMustIncludePrimaryKeyAndVector() {
    instance.ddl(
        newCollection(
            schema("c", field("title", DataType.VARCHAR, /* nullable= */ true)), /* shards= */ 1));
    instance.ddl(index("c", "vec", ""));

    assertRejected(
        new DdlRequest.Load(DB, "c", List.of(), /* replicas= */ 1, List.of("vec")),
        ErrorCode.PARAMETER_INVALID,
        "load field list [vec] does not contain primary key field id");
    assertRejected(
        new DdlRequest.Load(DB, "c", List.of(), /* replicas= */ 1, List.of("id")),
        ErrorCode.PARAMETER_INVALID,
        "load field list [id] does not contain vector field");
    instance.ddl(new DdlRequest.Load(DB, "c", List.of(), /* replicas= */ 1, List.of("id", "vec")));
    LoadMeta load =
        requireNonNull(instance.coordinator.catalogView().load(instance.collection("c").id()));
    assertThat(load.fields()).hasSize(2);
  }

  @Test
  void dropCollectionRemovesIndexesAndLoad() {
    instance.ddl(newCollection("c"));
    instance.ddl(index("c", "vec", ""));
    instance.ddl(load("c"));
    CollectionMeta meta = instance.collection("c");

    instance.ddl(drop("c"));
    instance.purgeDropped();

    assertThat(instance.coordinator.catalogView().indexes(meta.id())).isEmpty();
    assertThat(instance.coordinator.catalogView().load(meta.id())).isNull();
    assertThat(instance.coordinator.catalogView().startPositions(meta.id())).isEmpty();
    assertThatThrownBy(() ->
            instance.threads.await(
                instance.coordinator.catalog().collection(CONTEXT, FindCollection.byId(meta.id()))))
        .hasMessageContaining("collection not found[collection=" + meta.id() + "]");
  }

  @Test
  void fullCatalogRejectsGrowthUntilSpaceIsFreed() {
    CoordinatorFixture small = new CoordinatorFixture();
    DdlRequest large =
        new DdlRequest.AlterCollection("default", "a", Map.of("k", "x".repeat(100_000)), List.of());
    CoordinatorFixture.Instance unlimited = small.start();
    unlimited.ddl(newCollection("a"));
    unlimited.ddl(large);
    small.options =
        Coordinator.Options.DEFAULT.withMemoryBudget(
            new MemoryBudget(/* heapBytes= */ 1 << 20, /* offHeapBytes= */ 0));
    CoordinatorFixture.Instance limited = small.start();

    assertThat(limited.expectFailure(newCollection("b")))
        .hasMessageContaining(MemoryBudget.SETTING);
    assertThat(limited.expectFailure(partition("a", "p")))
        .hasMessageContaining(MemoryBudget.SETTING);
    limited.ddl(new DdlRequest.DropCollection("default", "a"));
    for (int i = 0; i < 50; i++) {
      limited.ddl(newCollection(schema("b"), /* shards= */ 4));
      limited.ddl(new DdlRequest.DropCollection("default", "b"));
    }
    limited.ddl(newCollection("a"));
    assertThat(limited.expectFailure(large)).hasMessageContaining(MemoryBudget.SETTING);
  }
}
