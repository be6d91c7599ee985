package io.elanus.sim;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Deadline;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/// The clients of a [ReplicationSimulation], and the model of what they have written.
///
/// Writers insert, upsert, delete and import rows of one collection. A DDL client writes a marker
/// row and then creates a collection that is named after it, so a secondary that shows the
/// collection must show the marker (rule X-02).
///
/// Confined to the simulation's thread.
final class ReplicatedWorkload {
  private static final String DATABASE = DatabaseMeta.DEFAULT_NAME;
  private static final String ROWS = "rows";
  private static final String MARKED = "after_";
  private static final Duration TIMEOUT = Duration.ofSeconds(4);
  private static final long ABSENT = -1;
  private static final int SLOWDOWN = 8;

  /// The states that a key may have now, and all that it may ever have had.
  private static final class Key {
    final Set<Long> possible = new TreeSet<>(Set.of(ABSENT));
    final Set<Long> history = new TreeSet<>(Set.of(ABSENT));

    /// False while a write is in flight, and for good once the outcome of one is unknown.
    boolean writable = true;
  }

  private final SimMachine machine;
  private final Rng rng;
  private final Violations violations;
  private final List<SimSite> sites;
  private final TreeMap<Long, Key> keys = new TreeMap<>();
  private final TreeMap<Long, DdlRequest.Import> imports = new TreeMap<>();
  private final List<String> collections = new ArrayList<>();
  private SimSite primary;
  private boolean followsPrimary = true;
  private long counter;
  private long operations;
  private long failures;
  private int running;
  private int generation;
  private boolean isSlow;

  ReplicatedWorkload(SimMachine machine, Rng rng, Violations violations, List<SimSite> sites) {
    this.machine = machine;
    this.rng = rng;
    this.violations = violations;
    this.sites = sites;
    this.primary = sites.getFirst();
  }

  long operations() {
    return operations;
  }

  long failures() {
    return failures;
  }

  ProxyApi proxy(SimSite site) {
    return site.proxy(machine, rng);
  }

  CallContext context() {
    return context(TIMEOUT, "");
  }

  CallContext context(Duration timeout, String idempotencyKey) {
    return new CallContext(Deadline.after(machine.clock(), timeout), "client", idempotencyKey);
  }

  /// Directs all writes to `site`, which they leave only if `follow` is set and it rejects them.
  void writeTo(SimSite site, boolean follow) {
    primary = site;
    followsPrimary = follow;
  }

  CompletableFuture<?> setUp(int replicas) {
    return ddl(createRequest(ROWS, /* shards= */ 2))
        .thenCompose(_ ->
            ddl(
                new DdlRequest.CreateIndex(
                    DATABASE,
                    ROWS,
                    "v",
                    "",
                    Map.of("index_type", "FLAT", "metric_type", "L2"),
                    Map.of())))
        .thenCompose(_ -> ddl(new DdlRequest.Load(DATABASE, ROWS, List.of(), replicas, List.of())));
  }

  void start() {
    int started = ++generation;
    isSlow = false;
    repeat(started, 120, this::write);
    repeat(started, 120, this::write);
    repeat(started, 300, this::changeCatalog);
    repeat(started, 400, () -> checkOrder(sites.get(rng.nextInt(sites.size()))));
  }

  /// Until [#stop], writes markers and checks their order on `secondary` far more often.
  void watchOrder(SimSite secondary) {
    repeat(generation, 300, this::createMarked);
    repeat(generation, 60, () -> checkOrder(secondary));
  }

  /// Makes the clients pause longer between their operations, or undoes that.
  void setSlow(boolean slow) {
    isSlow = slow;
  }

  void stop() {
    generation++;
  }

  boolean isIdle() {
    return running == 0;
  }

  private void repeat(int started, int maxPauseMs, Supplier<CompletableFuture<?>> operation) {
    if (started != generation) {
      return;
    }
    operations++;
    running++;
    SimSite used = primary;
    Futures.onComplete(
        operation.get(),
        (_, failure) -> {
          running--;
          failures += failure == null ? 0 : 1;
          if (followsPrimary
              && used.equals(primary)
              && failure != null
              && String.valueOf(failure.getMessage()).contains("is not primary")) {
            primary = sites.get((sites.indexOf(primary) + 1) % sites.size());
          }
          machine
              .timers()
              .after(
                  Duration.ofMillis(1 + rng.nextInt(maxPauseMs * (isSlow ? SLOWDOWN : 1))),
                  machine.networkExecutor(),
                  () -> repeat(started, maxPauseMs, operation));
        });
  }

  // Rows.

  private CompletableFuture<?> write() {
    Map.Entry<Long, Key> known = keys.ceilingEntry((long) rng.nextInt((int) counter + 1));
    if (known == null || !known.getValue().writable || rng.nextInt(3) == 0) {
      return insertNew();
    }
    long key = known.getKey();
    if (rng.nextInt(3) == 0) {
      return record(known.getValue(), ABSENT, delete(key));
    }
    long value = ++counter;
    return record(
        known.getValue(),
        value,
        proxy(primary)
            .upsert(
                context(),
                new WriteRequest.Upsert(
                    DATABASE,
                    ROWS,
                    "",
                    columns(List.of(key), value),
                    1,
                    new WriteRequest.Upsert.Options(0, /* partial= */ false, Map.of()))));
  }

  private CompletableFuture<?> delete(long key) {
    return proxy(primary)
        .delete(
            context(),
            new WriteRequest.Delete(DATABASE, ROWS, "", "id in [" + key + "]", Map.of()));
  }

  private CompletableFuture<Long> insertNew() {
    long key = ++counter;
    return record(
            keys.computeIfAbsent(key, _ -> new Key()),
            key,
            insert(primary, ROWS, List.of(key), key))
        .thenApply(_ -> key);
  }

  private CompletableFuture<?> insert(SimSite site, String collection, List<Long> ids, long value) {
    return proxy(site)
        .insert(
            context(),
            new WriteRequest.Insert(DATABASE, collection, "", columns(ids, value), ids.size(), 0));
  }

  private static CompletableFuture<?> record(Key key, long value, CompletableFuture<?> write) {
    key.writable = false;
    key.possible.add(value);
    key.history.add(value);
    return write.thenRun(() -> {
      key.possible.retainAll(Set.of(value));
      key.writable = true;
    });
  }

  private static List<NamedColumn> columns(List<Long> ids, long value) {
    ColumnBuilder id = new ColumnBuilder(DataType.INT64, 0, ids.size());
    ColumnBuilder values = new ColumnBuilder(DataType.INT64, 0, ids.size());
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, ids.size());
    for (long each : ids) {
      id.addInteger(each);
      values.addInteger(value);
      vectors.addFloatVector(new float[] {each, 0}, 0);
    }
    return List.of(
        new NamedColumn("id", false, id.build()),
        new NamedColumn("value", false, values.build()),
        new NamedColumn("v", false, vectors.build()));
  }

  /// Imports rows with negative keys, and deletes some while the job runs. Which of them survive is
  /// up to the primary, but all clusters must agree.
  private CompletableFuture<?> startImport() {
    long first = -10 * ++counter;
    String file = "import/" + counter + ".json";
    String json =
        LongStream.range(first, first + 6)
            .mapToObj(id -> "{\"id\":" + id + ",\"value\":0,\"v\":[1,2]}")
            .collect(Collectors.joining(",", "[", "]"));
    primary
        .deployment()
        .objects()
        .store()
        .put(file, (rng.nextInt(8) == 0 ? "[{}]" : json).getBytes(StandardCharsets.UTF_8));
    DdlRequest.Import request =
        new DdlRequest.Import(DATABASE, ROWS, "", List.of(List.of(file)), Map.of());
    CompletableFuture<?> steps =
        proxy(primary)
            .ddl(context(TIMEOUT, file), request)
            .thenAccept(response -> imports.put(response.jobId(), request));
    for (long id = first; id < first + 5; id++) {
      long deleted = id;
      steps = steps.thenCompose(_ -> delete(deleted));
    }
    return steps;
  }

  // The catalog.

  private CompletableFuture<?> ddl(DdlRequest request) {
    return proxy(primary).ddl(context(), request);
  }

  private static DdlRequest createRequest(String name, int shards) {
    CollectionSchema schema =
        new CollectionSchema(
            name,
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(
                FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
                FieldSchema.of(0, "value", DataType.INT64),
                FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"))));
    return new DdlRequest.CreateCollection(
        DATABASE,
        schema,
        shards,
        /* partitions= */ 0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
  }

  private CompletableFuture<?> changeCatalog() {
    if (collections.size() < 2) {
      return createMarked();
    }
    String name = collections.get(rng.nextInt(collections.size()));
    String unique = "n" + ++counter;
    return switch (rng.nextInt(16)) {
      case 0, 1, 2 -> createMarked();
      case 3, 4 -> {
        collections.remove(name);
        yield ddl(new DdlRequest.DropCollection(DATABASE, name));
      }
      case 5 -> ddl(new DdlRequest.CreatePartition(DATABASE, name, unique));
      case 6 ->
          ddl(
              new DdlRequest.AddField(
                  DATABASE,
                  name,
                  FieldSchema.of(0, unique, DataType.INT64).withFlags(FieldSchema.Flags.NULLABLE)));
      case 7 -> ddl(new DdlRequest.TruncateCollection(DATABASE, name));
      case 8, 9 -> startImport();
      case 10 ->
          ddl(
              rng.nextInt(2) == 0
                  ? new DdlRequest.CreateRole(unique, "")
                  : new DdlRequest.CreateDatabase(unique, Map.of()));
      case 11 ->
          ddl(new DdlRequest.CreateSnapshot(DATABASE, name, unique, ""))
              .thenCompose(_ ->
                  ddl(new DdlRequest.RestoreSnapshot(DATABASE, name, unique, DATABASE, unique)));
      case 12 -> proxy(primary).flush(context(), DATABASE, ROWS);
      case 13, 14 -> undropOrPurge(unique);
      default -> insert(primary, name, spread(), 0);
    };
  }

  private CompletableFuture<?> undropOrPurge(String name) {
    return proxy(primary)
        .read(context(), CatalogService.listDropped())
        .thenCompose(dropped -> {
          var own =
              dropped.collections().stream()
                  .filter(each -> !RetriedWrites.COLLECTIONS.contains(each.name()))
                  .toList();
          if (own.isEmpty()) {
            return CompletableFuture.completedFuture(null);
          }
          CollectionId id = own.get(rng.nextInt(own.size())).id();
          return ddl(rng.nextInt(3) == 0
                  ? new DdlRequest.PurgeCollection(id)
                  : new DdlRequest.UndropCollection(id, "", name))
              .thenAccept(_ -> {});
        });
  }

  /// Returns enough new keys to reach every shard.
  private List<Long> spread() {
    return LongStream.range(0, 12).map(_ -> ++counter).boxed().toList();
  }

  private CompletableFuture<?> createMarked() {
    SimSite site = primary;
    long marker = ++counter;
    Key key = keys.computeIfAbsent(marker, _ -> new Key());
    String name = MARKED + marker;
    return record(key, marker, insert(site, ROWS, List.of(marker), marker))
        .thenCompose(_ -> {
          key.writable = false;
          return proxy(site).ddl(context(), createRequest(name, 1 + rng.nextInt(3)));
        })
        .thenCompose(_ -> {
          collections.add(name);
          return insert(site, name, spread(), 0);
        });
  }

  // Checks.

  private CompletableFuture<List<String>> list(SimSite site) {
    return proxy(site)
        .listCollections(context(), DATABASE)
        .thenApply(list -> list.collections().stream().map(view -> view.meta().name()).toList());
  }

  private CompletableFuture<Map<Long, Long>> read(SimSite site) {
    QueryRequest request =
        new QueryRequest(
            new ReadTarget(DATABASE, ROWS, List.of(), "id > 0", Map.of(), List.of("id", "value")),
            Map.of(),
            new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0));
    return proxy(site)
        .query(context(), request)
        .thenApply(response -> {
          Map<Long, Long> rows = new TreeMap<>();
          Column ids = SimClient.column(response, "id");
          for (int row = 0; row < ids.rows(); row++) {
            rows.put(ids.longAt(row), SimClient.column(response, "value").longAt(row));
          }
          return rows;
        });
  }

  /// Checks that no collection on `site` has overtaken its marker. A resync in between can remove
  /// both.
  CompletableFuture<?> checkOrder(SimSite site) {
    return list(site)
        .thenCompose(before ->
            read(site)
                .thenCompose(rows ->
                    list(site)
                        .thenAccept(after -> {
                          for (String name : before) {
                            if (name.startsWith(MARKED)
                                && after.contains(name)
                                && !rows.containsKey(
                                    Long.parseLong(name.substring(MARKED.length())))) {
                              violations.report(
                                  Checker.REPLICATED_ORDER,
                                  site.id()
                                      + " has the collection "
                                      + name
                                      + ", but not the row written before it");
                            }
                          }
                        })));
  }

  /// Checks that `site` has every acknowledged write and nothing else.
  CompletableFuture<?> checkRows(SimSite site) {
    return read(site).thenAccept(rows -> compare(site, rows, key -> key.possible));
  }

  private void compare(SimSite site, Map<Long, Long> rows, Function<Key, Set<Long>> allowed) {
    keys.forEach((id, key) -> {
      long value = rows.getOrDefault(id, ABSENT);
      if (!allowed.apply(key).contains(value)) {
        violations.report(
            Checker.REPLICATED_ROWS,
            "%s has %d for key %d, not one of %s; its history is %s"
                .formatted(site.id(), value, id, allowed.apply(key), key.history));
      }
    });
    if (!keys.keySet().containsAll(rows.keySet())) {
      violations.report(Checker.REPLICATED_ROWS, site.id() + " has keys that were never written");
    }
  }

  /// Checks that a promoted site has an earlier state of each key, and continues from those states.
  CompletableFuture<?> adopt(SimSite promoted) {
    return list(promoted)
        .thenCompose(names ->
            read(promoted)
                .thenAccept(rows -> {
                  compare(promoted, rows, key -> key.history);
                  keys.forEach((id, key) -> {
                    key.possible.clear();
                    key.possible.add(rows.getOrDefault(id, ABSENT));
                  });
                  collections.retainAll(names);
                }));
  }

  /// Checks that every collection of `site` accepts rows on all shards, as only a whole DDL allows.
  CompletableFuture<?> checkUsable(SimSite site) {
    return list(site)
        .thenCompose(names ->
            CompletableFuture.allOf(
                names.stream()
                    .filter(name -> !name.equals(ROWS))
                    .map(name -> insert(site, name, spread(), 0))
                    .toArray(CompletableFuture[]::new)));
  }

  /// Checks that a retry of the latest import returns its job, if `site` has received that.
  CompletableFuture<?> checkImportRetry(SimSite site) {
    return proxy(site)
        .listImports(context(), DATABASE, ROWS)
        .thenCompose(list -> {
          long job =
              list.imports().stream()
                  .mapToLong(ImportStatus::jobId)
                  .filter(imports::containsKey)
                  .max()
                  .orElse(0);
          DdlRequest.Import request = imports.get(job);
          return request == null
              ? CompletableFuture.completedFuture(null)
              : proxy(site)
                  .ddl(context(TIMEOUT, request.files().getFirst().getFirst()), request)
                  .thenAccept(response -> {
                    if (response.jobId() != job) {
                      violations.report(
                          Checker.REPLICATED_ROWS,
                          "the retry of import " + job + " started job " + response.jobId());
                    }
                  });
        });
  }

  /// Excludes the imports so far from [#checkImportRetry]: an initial copy has no idempotency keys.
  void forgetImports() {
    imports.clear();
  }

  /// Writes a row that the model does not know, and that must therefore never reach another site.
  CompletableFuture<?> writeUnreplicated(SimSite formerPrimary) {
    return insert(formerPrimary, ROWS, spread(), 0);
  }
}
