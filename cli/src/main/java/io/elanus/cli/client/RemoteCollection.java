package io.elanus.cli.client;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.frontend.grpc.convert.FieldDataCodec;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.MigrationLock;
import io.elanus.wire.proto.common.ConsistencyLevel;
import io.elanus.wire.proto.common.IndexState;
import io.elanus.wire.proto.common.LoadState;
import io.elanus.wire.proto.milvus.AddCollectionFieldRequest;
import io.elanus.wire.proto.milvus.AllocTimestampRequest;
import io.elanus.wire.proto.milvus.AlterCollectionFieldRequest;
import io.elanus.wire.proto.milvus.AlterCollectionRequest;
import io.elanus.wire.proto.milvus.AlterIndexRequest;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.CreateIndexRequest;
import io.elanus.wire.proto.milvus.CreatePartitionRequest;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionResponse;
import io.elanus.wire.proto.milvus.DescribeIndexRequest;
import io.elanus.wire.proto.milvus.DropPartitionRequest;
import io.elanus.wire.proto.milvus.GetLoadStateRequest;
import io.elanus.wire.proto.milvus.GetReplicasRequest;
import io.elanus.wire.proto.milvus.IndexDescription;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.LoadCollectionRequest;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.ReplicaInfo;
import io.elanus.wire.proto.milvus.ShowPartitionsRequest;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.proto.schema.FieldSchema;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// The collection `name` in `database` on a server. Methods block and throw [CommandException].
/// Those that use REST need an Elanus server; the others also work with Milvus 2.3 and later.
///
/// Thread-safe.
public record RemoteCollection(ApiClient client, String database, String name) {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Set<String> INDEX_PROPERTIES =
      Set.of(PropertyKeys.MMAP, IndexParamKeys.OFFSET_CACHE, PropertyKeys.WARMUP);

  /// The parameters that say what an index covers, whatever its type.
  private static final Set<String> INDEXED_VALUES =
      Set.of(
          IndexParamKeys.METRIC_TYPE,
          IndexParamKeys.JSON_PATH,
          IndexParamKeys.JSON_CAST_TYPE,
          IndexParamKeys.JSON_CAST_FUNCTION);

  /// Returns a REST request that names the collection.
  public ObjectNode request() {
    return JsonNodeFactory.instance
        .objectNode()
        .put("dbName", database)
        .put("collectionName", name);
  }

  public RemoteCollection sibling(String otherName) {
    return new RemoteCollection(client, database, otherName);
  }

  /// Returns this collection for the requests of the `holder` of its [MigrationLock].
  public RemoteCollection lockedBy(String holder) {
    return new RemoteCollection(
        client.withRequestIds(MigrationLock.requestPrefix(holder)), database, name);
  }

  public boolean exists() {
    return client.rest("collections/has", request()).path("has").asBoolean();
  }

  public CollectionDefinition describe() {
    DescribeCollectionResponse description =
        client.call(
            database,
            stub ->
                stub.describeCollection(
                    DescribeCollectionRequest.newBuilder()
                        .setDbName(database)
                        .setCollectionName(name)
                        .build()));
    boolean hasPartitionKey =
        description.getSchema().getFieldsList().stream()
            .anyMatch(field -> field.getIsPartitionKey());
    return new CollectionDefinition(
        description, indexes(), hasPartitionKey ? List.of() : partitions());
  }

  public List<String> partitions() {
    return List.copyOf(
        client
            .call(
                database,
                stub ->
                    stub.showPartitions(
                        ShowPartitionsRequest.newBuilder()
                            .setDbName(database)
                            .setCollectionName(name)
                            .build()))
            .getPartitionNamesList());
  }

  private List<IndexDescription> indexes() {
    try {
      return client
          .call(
              database,
              stub ->
                  stub.describeIndex(
                      DescribeIndexRequest.newBuilder()
                          .setDbName(database)
                          .setCollectionName(name)
                          .build()))
          .getIndexDescriptionsList();
    } catch (CommandException e) {
      if (e.is(ErrorCode.INDEX_NOT_FOUND)) {
        return List.of();
      }
      throw e;
    }
  }

  /// Creates the collection without its partitions and indexes.
  ///
  /// @param extraProperties are set in addition to those of `definition`
  public void create(CollectionDefinition definition, Map<String, String> extraProperties) {
    DescribeCollectionResponse described = definition.description();
    InitialSchema initial = InitialSchema.of(described.getSchema());
    var schema =
        initial.schema().toBuilder()
            .setName(name)
            .clearDbName()
            .clearVersion()
            .clearProperties()
            .clearFields();
    initial.schema().getFieldsList().stream()
        .filter(field -> !field.getIsDynamic())
        .forEach(schema::addFields);
    Map<String, String> properties = new TreeMap<>(definition.properties());
    properties.keySet().removeAll(CollectionDefinition.MIGRATION_PROPERTIES);
    properties.remove(PropertyKeys.PRESERVE_FIELD_IDS);
    // It keeps its first value if the dynamic field is enabled or dropped later.
    properties.replace("dynamicfield.enabled", Boolean.toString(schema.getEnableDynamicField()));
    properties.putAll(extraProperties);
    CreateCollectionRequest request =
        CreateCollectionRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(name)
            .setSchema(schema.build().toByteString())
            .setShardsNum(described.getShardsNum())
            .setConsistencyLevel(described.getConsistencyLevel())
            .setNumPartitions(definition.partitions().isEmpty() ? described.getNumPartitions() : 0)
            .addAllProperties(KeyValuePairs.toList(properties))
            .build();
    client.call(database, stub -> stub.createCollection(request));
    initial.limits().forEach((field, params) -> alterField(field, params, List.of()));
    String description = described.getSchema().getDescription();
    if (!schema.getDescription().equals(description)) {
      setProperties(Map.of("collection.description", description));
    }
  }

  /// Creates the partitions and indexes of `definition` that are missing. An index that the server
  /// rejects is replaced by an AUTOINDEX, which is reported to `notes`. May release the collection.
  public void createParts(CollectionDefinition definition, Consumer<String> notes) {
    Set<String> partitions = Set.copyOf(partitions());
    for (String partition : definition.partitions()) {
      if (!partitions.contains(partition)) {
        client.call(
            database,
            stub ->
                stub.createPartition(
                    CreatePartitionRequest.newBuilder()
                        .setDbName(database)
                        .setCollectionName(name)
                        .setPartitionName(partition)
                        .build()));
      }
    }
    Map<String, Map<String, String>> existing = new TreeMap<>();
    indexes().forEach(index -> existing.put(index.getIndexName(), paramsOf(index)));
    for (IndexDescription index : definition.indexes()) {
      // An AUTOINDEX gets these only by an alteration, which is repeated if it was interrupted.
      Map<String, String> properties = paramsOf(index);
      properties.keySet().retainAll(INDEX_PROPERTIES);
      Map<String, String> present = existing.get(index.getIndexName());
      if (present == null) {
        createIndex(index, notes);
      } else {
        properties.keySet().removeAll(present.keySet());
      }
      if (!properties.isEmpty()) {
        alterIndex(index, properties, notes);
      }
    }
  }

  private static Map<String, String> paramsOf(IndexDescription index) {
    return new TreeMap<>(KeyValuePairs.toMap(index.getParamsList()));
  }

  private void createIndex(IndexDescription index, Consumer<String> notes) {
    Map<String, String> params = paramsOf(index);
    params.keySet().removeAll(INDEX_PROPERTIES);
    try {
      createIndex(index, params);
    } catch (CommandException e) {
      if (!e.is(ErrorCode.PARAMETER_INVALID) && !e.is(ErrorCode.INDEX_NOT_SUPPORTED)) {
        throw e;
      }
      params.keySet().retainAll(INDEXED_VALUES);
      params.put(IndexParamKeys.INDEX_TYPE, IndexParamKeys.AUTOINDEX);
      createIndex(index, params);
      notes.accept(
          "the index on %s is an AUTOINDEX, because its own parameters were rejected: %s"
              .formatted(index.getFieldName(), e.getMessage()));
    }
  }

  private void createIndex(IndexDescription index, Map<String, String> params) {
    CreateIndexRequest request =
        CreateIndexRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(name)
            .setFieldName(index.getFieldName())
            // A default name, such as `info/weight` or `parts[size]`, is invalid as an explicit
            // one.
            .setIndexName(
                index.getIndexName().matches("[A-Za-z_][\\w$]*") ? index.getIndexName() : "")
            .addAllExtraParams(KeyValuePairs.toList(params))
            .build();
    client.call(database, stub -> stub.createIndex(request));
  }

  private void alterIndex(
      IndexDescription index, Map<String, String> properties, Consumer<String> notes) {
    AlterIndexRequest request =
        AlterIndexRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(name)
            .setIndexName(index.getIndexName())
            .addAllExtraParams(KeyValuePairs.toList(properties))
            .build();
    release();
    try {
      client.call(database, stub -> stub.alterIndex(request));
    } catch (CommandException e) {
      if (!e.is(ErrorCode.PARAMETER_INVALID)) {
        throw e;
      }
      notes.accept(
          "the index on %s lacks the properties %s: %s"
              .formatted(index.getFieldName(), properties, e.getMessage()));
    }
  }

  /// Flushes the rows and waits until no index has any left to build.
  public void buildIndexes(Terminal terminal) {
    client.rest("collections/flush", request());
    try (Progress progress = new Progress(terminal, "indexing " + this, /* unit= */ "")) {
      while (true) {
        List<IndexDescription> building =
            indexes().stream().filter(index -> index.getState() != IndexState.Failed).toList();
        long pending = building.stream().mapToLong(IndexDescription::getPendingIndexRows).sum();
        long total = building.stream().mapToLong(IndexDescription::getTotalRows).sum();
        if (pending == 0) {
          return;
        }
        progress.update(total - pending, total);
        ApiClient.pause(POLL_INTERVAL);
      }
    }
  }

  public void dropIndex(String index) {
    client.rest("indexes/drop", request().put("indexName", index));
  }

  /// Releases and drops a partition.
  public void dropPartition(String partition) {
    ObjectNode release = request();
    release.putArray("partitionNames").add(partition);
    client.rest("partitions/release", release);
    DropPartitionRequest request =
        DropPartitionRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(name)
            .setPartitionName(partition)
            .build();
    client.call(database, stub -> stub.dropPartition(request));
  }

  public void addField(FieldSchema field) {
    AddCollectionFieldRequest request =
        AddCollectionFieldRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(name)
            .setSchema(field.toByteString())
            .build();
    client.call(database, stub -> stub.addCollectionField(request));
  }

  /// Removes the parameters `dropped` from a field, and then sets `params`.
  public void alterField(String field, Map<String, String> params, List<String> dropped) {
    var request =
        AlterCollectionFieldRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(name)
            .setFieldName(field);
    if (!dropped.isEmpty()) {
      var removal = request.clone().addAllDeleteKeys(dropped).build();
      client.call(database, stub -> stub.alterCollectionField(removal));
    }
    if (!params.isEmpty()) {
      var change = request.addAllProperties(KeyValuePairs.toList(params)).build();
      client.call(database, stub -> stub.alterCollectionField(change));
    }
  }

  public void setProperties(Map<String, String> properties) {
    alter(AlterCollectionRequest.newBuilder().addAllProperties(KeyValuePairs.toList(properties)));
  }

  /// Gives the properties `keys` their values in `definition`, and removes those that have none.
  public void resetProperties(Set<String> keys, CollectionDefinition definition) {
    Map<String, String> original = new TreeMap<>(definition.properties());
    original.keySet().retainAll(keys);
    List<String> added = keys.stream().filter(key -> !original.containsKey(key)).toList();
    if (!added.isEmpty()) {
      dropProperties(added); // First, because some exclude each other.
    }
    if (!original.isEmpty()) {
      setProperties(original);
    }
  }

  public void dropProperties(List<String> keys) {
    alter(AlterCollectionRequest.newBuilder().addAllDeleteKeys(keys));
  }

  private void alter(AlterCollectionRequest.Builder request) {
    client.call(
        database,
        stub -> stub.alterCollection(request.setDbName(database).setCollectionName(name).build()));
  }

  /// Returns whether every partition can be read.
  public boolean isLoaded() {
    GetLoadStateRequest request =
        GetLoadStateRequest.newBuilder().setDbName(database).setCollectionName(name).build();
    return client.call(database, stub -> stub.getLoadState(request)).getState()
        == LoadState.LoadStateLoaded;
  }

  public void release() {
    client.rest("collections/release", request());
  }

  /// Loads all of the collection, with as many replicas as it has, and waits for that.
  public void load(Terminal terminal) {
    load(terminal, /* replicas= */ 0);
  }

  /// Loads `replicas` replicas, in the default resource group unless that is 0, and waits.
  public void load(Terminal terminal, int replicas) {
    load(terminal, LoadCollectionRequest.newBuilder().setReplicaNumber(replicas));
  }

  /// Loads one replica in each of `groups`, or the default ones if there is none, and waits.
  public void load(Terminal terminal, List<String> groups) {
    load(
        terminal,
        LoadCollectionRequest.newBuilder()
            .setReplicaNumber(groups.size())
            .addAllResourceGroups(
                groups.stream().distinct().count() == 1 ? groups.subList(0, 1) : groups));
  }

  /// Returns the replicas, or none if the collection is not loaded or its load has failed.
  public List<ReplicaInfo> replicas() {
    GetReplicasRequest request =
        GetReplicasRequest.newBuilder().setDbName(database).setCollectionName(name).build();
    try {
      return client.call(database, stub -> stub.getReplicas(request)).getReplicasList();
    } catch (CommandException e) {
      if (!e.isResponse()) {
        throw e;
      }
      return List.of();
    }
  }

  private void load(Terminal terminal, LoadCollectionRequest.Builder request) {
    client.call(
        database,
        stub -> stub.loadCollection(request.setDbName(database).setCollectionName(name).build()));
    try (Progress progress = new Progress(terminal, "loading", /* unit= */ "")) {
      while (!isLoaded()) {
        JsonNode state = client.rest("collections/get_load_state", request());
        if (state.path("loadState").asString("").equals("LoadStateNotLoad")) {
          throw new CommandException(this + " was released while it was loading");
        }
        progress.update(state.path("loadProgress").asLong(0), 100);
        ApiClient.pause(POLL_INTERVAL);
      }
    }
  }

  /// Returns the exact number of rows of a loaded collection that match `filter`, which may be
  /// empty.
  public long count(String filter) {
    return count(query(filter));
  }

  /// Returns a timestamp that follows all acknowledged writes, or 0 if the server refuses.
  public long allocTimestamp() {
    try {
      return client
          .call(database, stub -> stub.allocTimestamp(AllocTimestampRequest.getDefaultInstance()))
          .getTimestamp();
    } catch (CommandException e) {
      if (!e.isResponse()) {
        throw e;
      }
      return 0;
    }
  }

  long count(QueryRequest.Builder query) {
    QueryRequest request = query.addOutputFields("count(*)").build();
    return client
        .call(database, stub -> stub.query(request))
        .getFieldsData(0)
        .getScalars()
        .getLongData()
        .getData(0);
  }

  QueryRequest.Builder query(String filter) {
    return QueryRequest.newBuilder()
        .setDbName(database)
        .setCollectionName(name)
        .setExpr(filter)
        .setConsistencyLevel(ConsistencyLevel.Strong);
  }

  /// Inserts rows into `partition`, or where the server puts them if that is empty.
  public void insert(String partition, List<NamedColumn> columns, int rows) {
    InsertRequest request =
        InsertRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(name)
            .setPartitionName(partition)
            .setNumRows(rows)
            .addAllFieldsData(FieldDataCodec.write(columns))
            .build();
    client.call(database, stub -> stub.insert(request));
  }

  /// Like [#insert], but replaces the rows that have the same keys.
  public void upsert(String partition, List<NamedColumn> columns, int rows) {
    upsert(UpsertRequest.newBuilder().setPartitionName(partition), columns, rows);
  }

  /// Replaces the values of these columns in existing rows.
  public void update(List<NamedColumn> columns, int rows) {
    upsert(UpsertRequest.newBuilder().setPartialUpdate(true), columns, rows);
  }

  private void upsert(UpsertRequest.Builder builder, List<NamedColumn> columns, int rows) {
    UpsertRequest request =
        builder
            .setDbName(database)
            .setCollectionName(name)
            .setNumRows(rows)
            .addAllFieldsData(FieldDataCodec.write(columns))
            .build();
    client.call(database, stub -> stub.upsert(request));
  }

  public void delete(String partition, String filter) {
    DeleteRequest request =
        DeleteRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(name)
            .setPartitionName(partition)
            .setExpr(filter)
            .setConsistencyLevel(ConsistencyLevel.Strong)
            .build();
    client.call(database, stub -> stub.delete(request));
  }

  public void drop() {
    client.rest("collections/drop", request());
  }

  /// Drops the collection if it exists, and ends its retention if the user is an administrator.
  /// Returns whether it existed.
  public boolean erase() {
    if (!exists()) {
      return false;
    }
    JsonNode id = client.rest("collections/describe", request()).path("collectionID");
    drop();
    try {
      client.rest(
          "collections/purge", JsonNodeFactory.instance.objectNode().set("collectionID", id));
    } catch (CommandException _) {
      // It is not retained, or expires by itself.
    }
    return true;
  }

  @Override
  public String toString() {
    return database.equals(DatabaseMeta.DEFAULT_NAME) ? name : database + "." + name;
  }
}
