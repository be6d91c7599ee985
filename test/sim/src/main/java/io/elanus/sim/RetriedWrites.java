package io.elanus.sim;

import static io.elanus.sim.SimClient.DATABASE;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.wire.meta.History;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/// A client that races conditional writes and repeats every write under its idempotency key, as if
/// the response were lost. The outcome of each write is therefore known, and each round can check
/// it exactly.
///
/// Confined to the simulation thread.
final class RetriedWrites {
  private static final String UNIQUE = "unique_keys";
  private static final String GENERATED = "generated_keys";
  static final Set<String> COLLECTIONS = Set.of(UNIQUE, GENERATED);
  private static final int ROWS = 3;

  private final SimMachine machine;
  private final Supplier<ProxyApi> proxies;
  private final Violations violations;
  private final boolean readsPast;
  private final Set<Object> generatedKeys = new HashSet<>();
  private int requests;
  private int rounds;

  /// Creates the client.
  ///
  /// @param readsPast false if `proxies` belong to several clusters, whose timestamps differ
  RetriedWrites(
      SimMachine machine, Supplier<ProxyApi> proxies, Violations violations, boolean readsPast) {
    this.machine = machine;
    this.proxies = proxies;
    this.violations = violations;
    this.readsPast = readsPast;
  }

  CompletableFuture<?> setUp() {
    return create(
            UNIQUE,
            FieldSchema.Flags.PRIMARY_KEY,
            Map.of(
                WritePolicy.ON_CONFLICT,
                "skip",
                WritePolicy.VERSION_FIELD,
                "value",
                WritePolicy.VERSION_RULE,
                "next",
                PropertyKeys.HISTORY_SECONDS,
                "3600"))
        .thenCompose(_ -> create(GENERATED, FieldSchema.Flags.AUTO_ID_PRIMARY_KEY, Map.of()));
  }

  private CompletableFuture<?> create(
      String name, FieldSchema.Flags key, Map<String, String> properties) {
    return ddl(DdlHistory.createRequest(name, key, properties))
        .thenCompose(_ -> ddl(index(name)))
        .thenCompose(
            _ -> ddl(new DdlRequest.Load(DATABASE, name, List.of(), /* replicas= */ 1, List.of())));
  }

  private DdlRequest index(String name) {
    return new DdlRequest.CreateIndex(
        DATABASE,
        name,
        "v",
        "",
        Map.of(
            "index_type",
            "HNSW",
            "metric_type",
            "L2",
            "M",
            "8",
            "efConstruction",
            Integer.toString(40 + rounds),
            IndexMeta.REPLACE,
            "true"),
        Map.of());
  }

  CompletableFuture<?> tearDown() {
    return ddl(new DdlRequest.DropCollection(DATABASE, UNIQUE))
        .thenCompose(_ -> ddl(new DdlRequest.DropCollection(DATABASE, GENERATED)));
  }

  /// Runs one round, and more while `proceed` holds. Completes once the last replacement of the
  /// index is in service.
  CompletableFuture<?> runWhile(BooleanSupplier proceed) {
    return round(LongStream.range(0, ROWS).mapToObj(i -> (long) rounds * ROWS + i).toList())
        .thenCompose(_ -> {
          rounds++;
          CompletableFuture<?> replaced = ddl(index(UNIQUE));
          return replaced.thenCompose(
              _ -> proceed.getAsBoolean() ? runWhile(proceed).thenApply(_ -> true) : awaitIndex());
        });
  }

  private CompletableFuture<Boolean> awaitIndex() {
    return call(
        "",
        (proxy, context) ->
            proxy
                .describeIndexes(context, DATABASE, UNIQUE, "")
                .thenApply(list -> {
                  if (!Integer.toString(40 + rounds)
                      .equals(
                          list.indexes().getFirst().index().buildParams().get("efConstruction"))) {
                    throw DbException.of(ErrorCode.SERVICE_NOT_READY);
                  }
                  return true;
                }));
  }

  private CompletableFuture<?> round(List<Long> keys) {
    var insert =
        new WriteRequest.Insert(
            DATABASE, UNIQUE, "", columns(keys, 1), ROWS, /* schemaTimestamp= */ 0);
    var update =
        new WriteRequest.Upsert(
            DATABASE,
            UNIQUE,
            "",
            columns(keys, 2),
            ROWS,
            new WriteRequest.Upsert.Options(
                /* schemaTimestamp= */ 0, /* partial= */ rounds % 2 == 0, Map.of()));
    var generate =
        new WriteRequest.Insert(
            DATABASE,
            GENERATED,
            "",
            columns(keys, 1).subList(1, 3),
            ROWS,
            /* schemaTimestamp= */ 0);
    CompletableFuture<HybridTs> inserted =
        race("inserts", (proxy, context) -> proxy.insert(context, insert));
    String filter = "id in " + keys;
    return inserted
        .thenCompose(_ -> race("updates", (proxy, context) -> proxy.upsert(context, update)))
        .thenCompose(_ -> writeTwice((proxy, context) -> proxy.insert(context, generate)))
        .thenAccept(response ->
            IntStream.range(0, ROWS).mapToObj(response.keys()::keyAt).forEach(generatedKeys::add))
        .thenCompose(_ -> expect(generatedKeys.size(), GENERATED, "id > 0", Map.of()))
        .thenCompose(
            _ -> expect(generatedKeys.size(), GENERATED, "id in " + generatedKeys, Map.of()))
        .thenCompose(_ -> expect(ROWS, UNIQUE, filter, Map.of()))
        .thenCompose(_ ->
            readsPast
                ? expect(
                    ROWS,
                    UNIQUE,
                    filter + " and value == 1",
                    Map.of(History.AS_OF, inserted.join().toString()))
                : CompletableFuture.completedFuture(null));
  }

  private static List<NamedColumn> columns(List<Long> keys, long version) {
    List<NamedColumn> columns = new ArrayList<>(SharedRows.columns(keys));
    columns.set(1, SharedRows.columns(Collections.nCopies(keys.size(), version)).get(1));
    return columns;
  }

  /// Sends a write under two keys at once, checks that one of them writes each row, and returns the
  /// later timestamp.
  private CompletableFuture<HybridTs> race(
      String what, BiFunction<ProxyApi, CallContext, CompletableFuture<WriteResponse>> write) {
    return writeTwice(write)
        .thenCombine(
            writeTwice(write),
            (a, b) -> {
              check(
                  IntStream.range(0, ROWS)
                      .allMatch(row -> a.skipped().get(row) != b.skipped().get(row)),
                  "racing " + what + " skipped the rows " + a.skipped() + " and " + b.skipped());
              return HybridTs.max(a.timestamp(), b.timestamp());
            });
  }

  private CompletableFuture<WriteResponse> writeTwice(
      BiFunction<ProxyApi, CallContext, CompletableFuture<WriteResponse>> write) {
    String key = "retried/" + ++requests;
    return call(key, write)
        .thenCompose(first ->
            pause()
                .thenCompose(_ -> call(key, write))
                .thenApply(second -> {
                  check(
                      first.keys().equals(second.keys()) && (!readsPast || first.equals(second)),
                      "the retry of " + first + " returned " + second);
                  return first;
                }));
  }

  private CompletableFuture<Void> expect(
      long rows, String collection, String filter, Map<String, String> params) {
    QueryRequest request =
        new QueryRequest(
            new ReadTarget(DATABASE, collection, List.of(), filter, Map.of(), List.of("count(*)")),
            params,
            new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0));
    // A secondary may lag, so the count is read where a write is accepted.
    var probe = new WriteRequest.Delete(DATABASE, collection, "", "id in [-1]", Map.of());
    return call(
            "",
            (proxy, context) ->
                proxy.delete(context, probe).thenCompose(_ -> proxy.query(context, request)))
        .thenAccept(response -> {
          long counted = SimClient.column(response, "count(*)").longAt(0);
          check(
              counted == rows,
              "counted " + counted + " instead of " + rows + " rows for " + request);
        });
  }

  private void check(boolean condition, String violation) {
    if (!condition) {
      violations.report(Checker.RETRIED_WRITES, violation);
    }
  }

  private CompletableFuture<?> ddl(DdlRequest request) {
    return call("retried/" + ++requests, (proxy, context) -> proxy.ddl(context, request));
  }

  /// Repeats a call through random proxies until it succeeds.
  private <T> CompletableFuture<T> call(
      String key, BiFunction<ProxyApi, CallContext, CompletableFuture<T>> call) {
    return call.apply(
            proxies.get(),
            new CallContext(Deadline.after(machine.clock(), Duration.ofSeconds(8)), "retried", key))
        .exceptionallyCompose(failure -> {
          check(
              !readsPast || WireStatus.classify(failure).code() != ErrorCode.PARAMETER_INVALID,
              "a valid request was rejected: " + failure);
          return pause().thenCompose(_ -> call(key, call));
        });
  }

  private CompletableFuture<Void> pause() {
    CompletableFuture<Void> elapsed = new CompletableFuture<>();
    machine
        .timers()
        .after(Duration.ofMillis(200), machine.networkExecutor(), () -> elapsed.complete(null));
    return elapsed;
  }
}
