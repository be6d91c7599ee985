package io.elanus.sim;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.sim.KeyHistory.Level;
import io.elanus.sim.KeyHistory.Read;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// A simulated client that sends a sequence of random operations to random proxies and checks each
/// result.
///
/// Confined to the simulation thread.
final class SimClient {
  static final String COLLECTION = "c";
  static final String DATABASE = "default";
  private static final String COUNT = "count(*)";
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(8);

  /// The number of keys that a client keeps writing.
  private static final int KEYS = 6;

  /// The size of each client's private range of primary keys.
  private static final int KEY_SPACE = 1_000_000;

  private static final int MAX_FIELDS = 5;
  static final int SHARDS = 2;

  private final int number;
  private final Environment environment;
  private final SimMachine machine;
  private final Rng rng;
  private final TreeMap<Long, KeyHistory> keys = new TreeMap<>();
  private final DdlHistory ddlHistory;
  private int fieldCount;
  private long nextKey;
  private long nextValue = 1;
  private long writes;

  /// The largest timestamp of this client's acknowledged writes, which is its Session guarantee.
  /// Starts at 1, because 0 would mean Strong.
  private HybridTs lastWrite = new HybridTs(1);

  private long operations;
  private long failures;
  private @Nullable Duration maxLatency;

  /// The state shared by all clients of a simulation.
  record Environment(
      Scenario scenario,
      SimScheduler scheduler,
      SimNetwork network,
      Deployment deployment,
      Violations violations,
      List<SimClient> clients,
      List<String> addedFields,
      SharedRows shared) {}

  SimClient(int number, Environment environment, SimMachine machine, Rng rng) {
    this.number = number;
    this.environment = environment;
    this.machine = machine;
    this.rng = rng;
    this.nextKey = (long) (number + 1) * KEY_SPACE;
    this.ddlHistory = new DdlHistory("n" + number, environment.violations());
  }

  long operations() {
    return operations;
  }

  RetriedWrites retriedWrites() {
    return new RetriedWrites(machine, this::proxy, environment.violations(), /* readsPast= */ true);
  }

  long failures() {
    return failures;
  }

  CallContext context() {
    return new CallContext(Deadline.after(machine.clock(), REQUEST_TIMEOUT), "client-" + number);
  }

  /// Returns a context for a DDL request with the given idempotency key.
  CallContext context(String key) {
    CallContext plain = context();
    return new CallContext(plain.deadline(), plain.requestId(), key);
  }

  /// Returns a future that completes after a random retry delay.
  CompletableFuture<Void> backOff() {
    CompletableFuture<Void> elapsed = new CompletableFuture<>();
    Duration span = Duration.ofMillis(rng.nextInt(600));
    machine.timers().after(span, machine.networkExecutor(), () -> elapsed.complete(null));
    return elapsed;
  }

  /// Returns a stub for a random running proxy. If none is running, calls on the stub fail.
  ProxyApi proxy() {
    List<String> up = environment.deployment().proxies();
    String address = up.isEmpty() ? "nobody" : pick(up);
    return environment.network().client(machine, address, ProxyApi.class);
  }

  private long now() {
    return environment.scheduler().nowNanos();
  }

  /// An operation that starts from now on, and fails or takes longer than `limit`, is a violation.
  void requireSuccessWithin(Duration limit) {
    maxLatency = limit;
  }

  /// Runs one operation after another while `proceed` holds.
  void runWhile(BooleanSupplier proceed) {
    if (!proceed.getAsBoolean()) {
      return;
    }
    operations++;
    long startNanos = now();
    Duration limit = maxLatency;
    Futures.onComplete(
        runRandomOperation(),
        (_, failure) -> {
          if (failure != null) {
            failures++;
          }
          Duration latency = Duration.ofNanos(now() - startNanos);
          if (limit != null && (failure != null || latency.compareTo(limit) > 0)) {
            report(
                Checker.AVAILABILITY,
                "an operation took " + latency.toMillis() + " ms; its error: " + failure);
          }
          machine
              .timers()
              .after(
                  Duration.ofNanos(200_000 + rng.nextInt(40_000_000)),
                  machine.networkExecutor(),
                  () -> runWhile(proceed));
        });
  }

  /// Runs one operation. The thresholds on `draw` are cumulative percentages.
  private CompletableFuture<?> runRandomOperation() {
    if (environment.scenario().runsOnlyDdl()) {
      return ddlHistory.runAndCheckRandomOperation(this, rng);
    }
    int draw = rng.nextInt(100);
    if (draw < 5) {
      return environment.shared().runRandomOperation(this, rng);
    }
    if (draw < 40) {
      return write(rng.nextInt(4) == 0);
    }
    if (draw < 44) {
      return countRows();
    }
    if (draw < 60) {
      return readOne(pick(environment.clients()), Level.STRONG);
    }
    if (draw < 70) {
      return readOne(this, Level.SESSION);
    }
    if (draw < 80) {
      return readOne(
          pick(environment.clients()), rng.nextInt(2) == 0 ? Level.BOUNDED : Level.EVENTUALLY);
    }
    if (draw < 86) {
      return readAll(Level.STRONG);
    }
    if (draw < 90) {
      return readAll(pick(List.of(Level.values())));
    }
    if (draw < 92) {
      return proxy().flush(context(), DATABASE, COLLECTION);
    }
    if (draw == 92 && environment.scenario().compacts()) {
      return proxy().compact(context(), DATABASE, COLLECTION, CompactionOptions.CLUSTERING);
    }
    return draw == 93 && number == 0 && environment.addedFields().size() < MAX_FIELDS
        ? addField()
        : ddlHistory.runRandomOperation(this, rng);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(rng.nextInt(choices.size()));
  }

  /// Adds a field. Once that is acknowledged, reads at every consistency level must be able to
  /// select it (C-04).
  private CompletableFuture<?> addField() {
    String name = "f" + ++fieldCount;
    FieldSchema.Flags nullable = FieldSchema.Flags.NULLABLE;
    FieldSchema field = FieldSchema.of(0, name, DataType.INT64).withFlags(nullable);
    return proxy()
        .ddl(context("field/" + name), new DdlRequest.AddField(DATABASE, COLLECTION, field))
        .thenCompose(_ -> {
          environment.addedFields().add(name);
          return readAll(Level.EVENTUALLY);
        });
  }

  private List<String> outputFields() {
    List<String> outputs = new ArrayList<>(List.of("id", "value"));
    if (!environment.addedFields().isEmpty()) {
      outputs.add(environment.addedFields().getLast());
    }
    return outputs;
  }

  /// Writes a random key: inserts it if it is absent, and otherwise deletes or upserts it.
  private CompletableFuture<?> write(boolean delete) {
    KeyHistory history = pickWritableKey();
    boolean isNew = history.lastValue() == KeyHistory.NONE;
    boolean deletes = delete && !isNew;
    long value = deletes ? KeyHistory.NONE : nextValue++;
    history.recordInvocation(value, ++writes);
    CompletableFuture<WriteResponse> response =
        deletes
            ? delete(history.key())
            : isNew ? insert(history.key(), value) : upsert(COLLECTION, history.key(), value);
    return response.thenAccept(written -> {
      history.recordAck(now(), written.timestamp());
      if (written.timestamp().physicalMs() > SimMachine.EPOCH_MS + Duration.ofDays(1).toMillis()) {
        report(Checker.RECOVERY, "the timestamps have followed a wrong clock");
      }
      lastWrite = HybridTs.max(lastWrite, written.timestamp());
    });
  }

  /// Returns a key whose writes all have a known outcome, adding a new key if there are fewer than
  /// [#KEYS].
  private KeyHistory pickWritableKey() {
    List<KeyHistory> certain = keys.values().stream().filter(KeyHistory::isCertain).toList();
    if (certain.size() < KEYS) {
      KeyHistory fresh = new KeyHistory(nextKey++);
      keys.put(fresh.key(), fresh);
      return fresh;
    }
    return pick(certain);
  }

  private CompletableFuture<WriteResponse> insert(long key, long value) {
    return proxy()
        .insert(
            context(),
            new WriteRequest.Insert(
                DATABASE,
                COLLECTION,
                "",
                columns(key, value),
                /* rowCount= */ 1,
                /* schemaTimestamp= */ 0));
  }

  static List<NamedColumn> columns(long key, long value) {
    return List.of(integers("id", key), integers("value", value), vector(key));
  }

  CompletableFuture<WriteResponse> upsert(String collection, long key, long value) {
    List<NamedColumn> columns = columns(key, value);
    return proxy()
        .upsert(
            context(),
            new WriteRequest.Upsert(
                DATABASE,
                collection,
                "",
                columns,
                1,
                new WriteRequest.Upsert.Options(
                    /* schemaTimestamp= */ 0, /* partial= */ false, Map.of())));
  }

  private CompletableFuture<WriteResponse> delete(long key) {
    return proxy()
        .delete(
            context(),
            new WriteRequest.Delete(DATABASE, COLLECTION, "", "id in [" + key + "]", Map.of()));
  }

  private static NamedColumn integers(String name, long value) {
    ColumnBuilder column = new ColumnBuilder(DataType.INT64, /* dim= */ 0, 1);
    column.addInteger(value);
    return new NamedColumn(name, /* dynamic= */ false, column.build());
  }

  private static NamedColumn vector(long key) {
    ColumnBuilder column = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, 1);
    column.addFloatVector(new float[] {key, 0}, 0);
    return new NamedColumn("v", /* dynamic= */ false, column.build());
  }

  /// Records the start of a read. The read's timestamp will exceed all timestamps acknowledged so
  /// far, so the newest of them minus the graceful time is a safe lower bound for a Bounded read.
  private Read beginRead(Level level, SimClient owner) {
    HybridTs newest = lastWrite;
    for (SimClient client : environment.clients()) {
      newest = HybridTs.max(newest, client.lastWrite);
    }
    return new Read(now(), level, owner == this, newest.minusMs(SimCluster.GRACEFUL_MS));
  }

  private CompletableFuture<?> readOne(SimClient owner, Level level) {
    if (owner.keys.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    List<KeyHistory> histories = List.copyOf(owner.keys.values());
    KeyHistory history = pick(histories);
    Read read = beginRead(level, owner);
    return query("id in [" + history.key() + "]", level)
        .thenAccept(
            rows -> check(history, read, rows.getOrDefault(history.key(), KeyHistory.NONE)));
  }

  /// Reads all keys of this client in one query. Checks that every value is allowed, that no key is
  /// duplicated or unknown, and that each shard shows a prefix of the client's writes.
  CompletableFuture<?> readAll(Level level) {
    long first = (long) (number + 1) * KEY_SPACE;
    Read read = beginRead(level, this);
    return query("id >= " + first + " and id < " + (first + KEY_SPACE), level)
        .thenAccept(rows -> {
          TreeSet<Long> unknownKeys = new TreeSet<>(rows.keySet());
          unknownKeys.removeAll(keys.keySet());
          if (!unknownKeys.isEmpty()) {
            report(Checker.KEY_HISTORY, "read keys never written: " + unknownKeys);
          }
          keys.values()
              .forEach(history ->
                  check(history, read, rows.getOrDefault(history.key(), KeyHistory.NONE)));
          for (int shard = 0; shard < SHARDS; shard++) {
            checkConsistentPrefix(shard, level, rows);
          }
        });
  }

  /// Checks `count(*)`. Queries deduplicate by primary key, so only a count reveals an insert that
  /// was applied twice (W-12).
  private CompletableFuture<?> countRows() {
    List<KeyHistory> certain = keys.values().stream().filter(KeyHistory::isCertain).toList();
    long expected = certain.stream().filter(key -> key.lastValue() != KeyHistory.NONE).count();
    String filter = "id in " + certain.stream().map(KeyHistory::key).toList();
    return query(filter, Level.STRONG, List.of(COUNT))
        .thenAccept(response -> {
          long counted = column(response, COUNT).longAt(0);
          if (counted != expected) {
            report(Checker.ROW_COUNT, "counted " + counted + " rows of " + expected + " keys");
          }
        });
  }

  /// Checks that the rows of a shard match some prefix of this client's writes. This must hold
  /// because a shard preserves the client's write order and is read at a single timestamp.
  private void checkConsistentPrefix(int shard, Level level, Map<Long, Long> rows) {
    List<List<KeyHistory.Span>> spans = new ArrayList<>();
    TreeSet<Long> prefixes = new TreeSet<>(Set.of(0L));
    for (KeyHistory history : keys.values()) {
      if (KeyHashing.hashLong(history.key()) % SHARDS == shard) {
        List<KeyHistory.Span> keySpans =
            history.spans(rows.getOrDefault(history.key(), KeyHistory.NONE));
        spans.add(keySpans);
        keySpans.forEach(span -> prefixes.add(span.from()));
      }
    }
    for (long prefix : prefixes) {
      if (spans.stream()
          .allMatch(keySpans -> keySpans.stream().anyMatch(span -> span.contains(prefix)))) {
        return;
      }
    }
    report(
        Checker.CONSISTENT_PREFIX,
        "a "
            + level
            + " read matches no prefix of the writes on shard "
            + shard
            + ": "
            + rows
            + ", "
            + spans);
  }

  private void report(Checker checker, String violation) {
    environment
        .violations()
        .report(checker, "client " + number + ", at " + now() / 1_000_000 + " ms, " + violation);
  }

  private void check(KeyHistory history, Read read, long value) {
    String violation = history.check(read, value, now());
    if (!violation.isEmpty()) {
      report(Checker.KEY_HISTORY, violation);
    }
  }

  private CompletableFuture<Map<Long, Long>> query(String filter, Level level) {
    return query(filter, level, outputFields()).thenApply(this::rows);
  }

  CompletableFuture<QueryResponse> query(String filter, Level level, List<String> outputs) {
    return proxy()
        .query(
            context(),
            new QueryRequest(
                new ReadTarget(DATABASE, COLLECTION, List.of(), filter, Map.of(), outputs),
                Map.of(),
                consistency(level)))
        .whenComplete((_, failure) -> {
          if (failure != null && DdlHistory.isRejection(WireStatus.classify(failure).code())) {
            report(Checker.DDL_HISTORY, "a " + level + " read was rejected: " + failure);
          }
        });
  }

  /// Returns the values of all rows of another collection by key.
  CompletableFuture<Map<Long, Long>> read(String collection) {
    ReadTarget target =
        new ReadTarget(DATABASE, collection, List.of(), "id > 0", Map.of(), List.of("id", "value"));
    return proxy()
        .query(context(), new QueryRequest(target, Map.of(), consistency(Level.STRONG)))
        .thenApply(this::rows);
  }

  private Consistency consistency(Level level) {
    return switch (level) {
      case STRONG -> new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0);
      case SESSION ->
          new Consistency(/* useDefault= */ false, ConsistencyLevel.SESSION, lastWrite.value());
      case BOUNDED -> new Consistency(/* useDefault= */ false, ConsistencyLevel.BOUNDED, 0);
      case EVENTUALLY -> new Consistency(/* useDefault= */ false, ConsistencyLevel.EVENTUALLY, 0);
    };
  }

  private Map<Long, Long> rows(QueryResponse response) {
    TreeMap<Long, Long> rows = new TreeMap<>();
    Column ids = column(response, "id");
    Column values = column(response, "value");
    List<Long> duplicates = new ArrayList<>();
    for (int i = 0; i < ids.rows(); i++) {
      if (rows.put(ids.longAt(i), values.longAt(i)) != null) {
        duplicates.add(ids.longAt(i));
      }
    }
    if (!duplicates.isEmpty()) {
      report(Checker.KEY_HISTORY, "read duplicate keys: " + duplicates);
    }
    return rows;
  }

  static Column column(QueryResponse response, String name) {
    for (NamedColumn column : response.columns()) {
      if (column.name().equals(name)) {
        return column.column();
      }
    }
    throw new IllegalStateException("no column " + name + " in the response");
  }

  /// Checks, after the faults have been healed, that the state reflects every acknowledged
  /// operation.
  CompletableFuture<?> checkFinalState() {
    return readAll(Level.STRONG)
        .thenCompose(_ -> countRows())
        .thenCompose(_ -> environment.shared().check(this))
        .thenCompose(_ -> ddlHistory.checkFinalState(this));
  }
}
