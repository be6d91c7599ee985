package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// A DDL workload and its checker: one client repeatedly creates, renames and drops a collection.
///
/// Each request has an idempotency key and is retried while its outcome is unknown; acknowledged
/// requests are replayed too. A request must execute only once (B-41) and be visible on every proxy
/// once acknowledged. Names affected by an unacknowledged request are not reused, because
/// their state is unknown.
///
/// Confined to the simulation thread.
final class DdlHistory {
  private static final int MAX_ATTEMPTS = 4;

  private record Ddl(String key, DdlRequest request) {}

  private final String prefix;
  private final Violations violations;

  /// Whether each name exists according to acknowledged DDL. Names in an unknown state are absent.
  private final TreeMap<String, Boolean> existence = new TreeMap<>();

  private final List<Ddl> acknowledged = new ArrayList<>();
  private final TreeSet<String> usedNames = new TreeSet<>();

  /// The collection's name, or empty if it does not exist or its state is unknown.
  private String currentName = "";

  private int nameCount;
  private int keyCount;

  DdlHistory(String prefix, Violations violations) {
    this.prefix = prefix;
    this.violations = violations;
  }

  /// Replays an acknowledged request (1 in 6), checks a name (2 in 6), or creates, drops or renames
  /// the collection.
  CompletableFuture<?> runRandomOperation(SimClient client, Rng rng) {
    int draw = rng.nextInt(6);
    if (draw == 0 && !acknowledged.isEmpty()) {
      return send(client, acknowledged.get(rng.nextInt(acknowledged.size())), 1);
    }
    if (draw < 3 && !existence.isEmpty()) {
      List<String> all = List.copyOf(existence.keySet());
      return checkExistence(client, all.get(rng.nextInt(all.size())));
    }
    String before = currentName;
    if (before.isEmpty()) {
      String name = freeName(rng);
      return change(client, createRequest(name), before, name);
    }
    if (rng.nextInt(2) == 0) {
      return change(client, new DdlRequest.DropCollection(SimClient.DATABASE, before), before, "");
    }
    String name = freeName(rng);
    return change(
        client,
        new DdlRequest.RenameCollection(SimClient.DATABASE, before, SimClient.DATABASE, name),
        before,
        name);
  }

  /// Runs an operation and then checks the collection's previous and current name, so that a stale
  /// cache is noticed at once.
  CompletableFuture<?> runAndCheckRandomOperation(SimClient client, Rng rng) {
    String before = currentName;
    return runRandomOperation(client, rng)
        .thenCompose(_ -> checkUnlessEmpty(client, before))
        .thenCompose(_ -> checkUnlessEmpty(client, currentName));
  }

  private CompletableFuture<?> checkUnlessEmpty(SimClient client, String name) {
    return name.isEmpty() ? CompletableFuture.completedFuture(null) : checkExistence(client, name);
  }

  /// Returns a collection name that is either new or known to be free again.
  private String freeName(Rng rng) {
    List<String> free =
        existence.keySet().stream().filter(name -> !existence.getOrDefault(name, true)).toList();
    return free.isEmpty() || rng.nextInt(3) == 0
        ? prefix + "_" + ++nameCount
        : free.get(rng.nextInt(free.size()));
  }

  /// Sends a request that changes the collection's name from `before` to `after`. An empty name
  /// means that the collection does not exist.
  private CompletableFuture<?> change(
      SimClient client, DdlRequest request, String before, String after) {
    Ddl ddl = new Ddl(prefix + "/" + ++keyCount, request);
    existence.remove(before);
    existence.remove(after);
    if (!after.isEmpty()) {
      usedNames.add(after);
    }
    currentName = "";
    return send(client, ddl, MAX_ATTEMPTS)
        .thenRun(() -> {
          acknowledged.add(ddl);
          if (!before.isEmpty()) {
            existence.put(before, false);
          }
          if (!after.isEmpty()) {
            existence.put(after, true);
          }
          currentName = after;
        });
  }

  /// Sends a request up to `attempts` times. It was valid when first sent, so a rejection means
  /// that it executed twice or against a state that was never acknowledged.
  private CompletableFuture<?> send(SimClient client, Ddl ddl, int attempts) {
    return client
        .proxy()
        .ddl(client.context(ddl.key()), ddl.request())
        .exceptionallyCompose(failure -> {
          DbException error = WireStatus.classify(failure);
          if (isRejection(error.code())) {
            violations.report(Checker.DDL_HISTORY, ddl + " was rejected: " + error.getMessage());
          }
          return attempts == 1
              ? CompletableFuture.failedFuture(error)
              : client
                  .backOff()
                  .thenCompose(_ -> send(client, ddl, attempts - 1).thenApply(_ -> null));
        });
  }

  /// Returns whether the code rejects the request itself, as opposed to reporting a transient
  /// failure.
  static boolean isRejection(ErrorCode code) {
    return code == ErrorCode.PARAMETER_INVALID
        || code == ErrorCode.COLLECTION_NOT_FOUND
        || code == ErrorCode.FIELD_NOT_FOUND
        || code == ErrorCode.QUERY_PLAN
        || code == ErrorCode.UNEXPECTED;
  }

  private CompletableFuture<?> checkExistence(SimClient client, String name) {
    Boolean expected = existence.get(name);
    return client
        .proxy()
        .describeCollection(client.context(), FindCollection.byName(SimClient.DATABASE, name))
        .handle((_, failure) -> {
          DbException error = failure == null ? null : WireStatus.classify(failure);
          if (error != null && error.code() != ErrorCode.COLLECTION_NOT_FOUND) {
            throw error;
          }
          if (expected != null && expected != (error == null)) {
            violations.report(
                Checker.DDL_HISTORY,
                "collection "
                    + name
                    + (error == null ? " exists" : " does not exist")
                    + ", contrary to an acknowledged DDL");
          }
          return null;
        });
  }

  /// Checks every name with a known state, then checks atomicity: each collection that exists must
  /// accept a write and be droppable.
  CompletableFuture<?> checkFinalState(SimClient client) {
    CompletableFuture<?> checked = CompletableFuture.completedFuture(null);
    for (String name : List.copyOf(existence.keySet())) {
      checked = checked.thenCompose(_ -> checkExistence(client, name));
    }
    for (String name : usedNames) {
      checked = checked.thenCompose(_ -> writeAndDropIfPresent(client, name));
    }
    return checked;
  }

  private CompletableFuture<?> writeAndDropIfPresent(SimClient client, String name) {
    return client
        .proxy()
        .describeCollection(client.context(), FindCollection.byName(SimClient.DATABASE, name))
        .handle((_, failure) -> failure)
        .thenCompose(failure -> {
          if (failure == null) {
            return client
                .upsert(name, /* key= */ 1, /* value= */ 1)
                .thenCompose(_ -> drop(client, name));
          }
          DbException error = WireStatus.classify(failure);
          return error.code() == ErrorCode.COLLECTION_NOT_FOUND
              ? CompletableFuture.completedFuture(null)
              : CompletableFuture.failedFuture(error);
        });
  }

  private CompletableFuture<?> drop(SimClient client, String name) {
    existence.remove(name);
    return client
        .proxy()
        .ddl(client.context(), new DdlRequest.DropCollection(SimClient.DATABASE, name))
        .thenRun(() -> existence.put(name, false))
        .thenCompose(_ -> checkExistence(client, name));
  }

  /// Returns the request that creates a simulated collection. The coordinator assigns the field
  /// ids.
  static DdlRequest createRequest(String collection) {
    return createRequest(collection, FieldSchema.Flags.PRIMARY_KEY, Map.of());
  }

  static DdlRequest createRequest(
      String collection, FieldSchema.Flags key, Map<String, String> properties) {
    FieldSchema.Flags sorted = FieldSchema.Flags.CLUSTERING_KEY;
    CollectionSchema schema =
        new CollectionSchema(
            collection,
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(
                FieldSchema.of(0, "id", DataType.INT64).withFlags(key),
                FieldSchema.of(0, "value", DataType.INT64).withFlags(sorted),
                FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2")),
                SharedRows.ARRAY));
    return new DdlRequest.CreateCollection(
        SimClient.DATABASE,
        schema,
        SimClient.SHARDS,
        /* partitions= */ 0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, properties));
  }
}
