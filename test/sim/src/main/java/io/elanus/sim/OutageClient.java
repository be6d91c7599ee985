package io.elanus.sim;

import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.time.Deadline;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.DdlDescriptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// The requests of an [OutageSimulation], each through a chosen proxy. `root` makes the changes,
/// and [#READER] reads. A collection has one row for each key that was written.
///
/// Confined to the simulation thread.
record OutageClient(SimCluster cluster, SimNetwork network, SimMachine machine) {
  /// The name of a user and of its role.
  static final String READER = "reader";

  private static final String DATABASE = SimClient.DATABASE;
  private static final Duration TIMEOUT = Duration.ofSeconds(4);

  private ProxyApi proxy(String host) {
    SimMachine target = cluster.machine(host);
    return network.client(machine, target == null ? "nobody" : target.name(), ProxyApi.class);
  }

  private CallContext context(String user, Operation operation, String key) {
    return new CallContext(Deadline.after(machine.clock(), TIMEOUT), "outage", key)
        .withCaller(new Caller(user, operation, DATABASE));
  }

  private CallContext asRoot(Operation operation) {
    return context(UserMeta.ROOT, operation, "");
  }

  /// Sends a request under an idempotency key, so it may be repeated.
  CompletableFuture<?> ddl(String host, DdlRequest request, String key) {
    Operation operation = DdlDescriptor.of(request).operation();
    return proxy(host).ddl(context(UserMeta.ROOT, operation, key), request);
  }

  static DdlRequest grant(String collection, boolean revoke) {
    var scope = new GrantMeta.Scope(DATABASE, "Collection", collection);
    return new DdlRequest.OperatePrivilege(
        new GrantMeta(READER, scope, "Query", UserMeta.ROOT), /* typed= */ true, revoke);
  }

  CompletableFuture<?> write(String host, String collection, long key) {
    var options =
        new WriteRequest.Upsert.Options(/* schemaTimestamp= */ 0, /* partial= */ false, Map.of());
    var request =
        new WriteRequest.Upsert(DATABASE, collection, "", SimClient.columns(key, key), 1, options);
    return proxy(host).upsert(asRoot(Operation.UPSERT), request);
  }

  CompletableFuture<?> delete(String host, String collection, long key) {
    var request =
        new WriteRequest.Delete(DATABASE, collection, "", "id in [" + key + "]", Map.of());
    return proxy(host).delete(asRoot(Operation.DELETE), request);
  }

  CompletableFuture<?> flush(String host, String collection) {
    return proxy(host).flushAndWait(asRoot(Operation.FLUSH), DATABASE, collection);
  }

  CompletableFuture<Long> count(String host, String collection, ConsistencyLevel level) {
    var target = new ReadTarget(DATABASE, collection, List.of(), "", Map.of(), List.of("count(*)"));
    var request =
        new QueryRequest(target, Map.of(), new Consistency(/* useDefault= */ false, level, 0));
    return proxy(host)
        .query(context(READER, Operation.QUERY, ""), request)
        .thenApply(response -> SimClient.column(response, "count(*)").longAt(0));
  }

  CompletableFuture<Boolean> has(String host, String collection) {
    return proxy(host).hasCollection(asRoot(Operation.HAS_COLLECTION), DATABASE, collection);
  }

  CompletableFuture<LoadStatus> loadStatus(String host, String collection) {
    return proxy(host)
        .loadStatus(asRoot(Operation.GET_LOAD_STATE), CollectionTarget.of(DATABASE, collection));
  }

  /// Makes the calls with which an SDK connects, and returns the names of the collections.
  CompletableFuture<List<String>> connect(String host, String collection) {
    ProxyApi proxy = proxy(host);
    return proxy
        .connect(asRoot(Operation.CONNECT), DATABASE)
        .thenCompose(_ -> proxy.describeDatabase(asRoot(Operation.DESCRIBE_DATABASE), DATABASE))
        .thenCompose(_ -> proxy.listIndexes(asRoot(Operation.DESCRIBE_INDEX), DATABASE, collection))
        .thenCompose(_ -> proxy.listCollections(asRoot(Operation.SHOW_COLLECTIONS), DATABASE))
        .thenApply(list -> list.collections().stream().map(it -> it.meta().name()).toList());
  }
}
