package io.elanus.role.coord.broadcast;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.random.Rng;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.Span;
import io.elanus.engine.storage.meta.FaultyMetaStore;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.coord.broadcast.BroadcasterDeps.ClusterRole;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Leadership;
import io.elanus.role.coord.context.MetadataGuard;
import io.elanus.role.coord.fixture.FakeStreamingNodes;
import io.elanus.role.coord.tso.ChannelTerms;
import io.elanus.role.coord.tso.Tso;
import io.elanus.testkit.RecordedTraces;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.LockPattern;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.service.CallContext;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Runs successive broadcasters on a shared metadata store and a fake WAL. Test messages have a
/// numeric name and three targets; their callback stores the key `effect/<name>`.
///
/// Not thread-safe.
final class BroadcastFixture {
  static final VChannel CONTROL = PChannel.of("c", 0).controlChannel();
  static final CallContext CONTEXT = CallContext.background("test");

  private static final String REPLICATION = "effect-replication";

  final MetaStore backingStore;
  final FaultyMetaStore meta;
  final FakeStreamingNodes wal = new FakeStreamingNodes();
  final RecordedTraces traces = new RecordedTraces();
  final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  CoordConfig.Broadcasts config = CoordConfig.DEFAULT.broadcasts();

  long maxMetadataBytes = Long.MAX_VALUE;

  BroadcastFixture() {
    this(newStore());
  }

  BroadcastFixture(MetaStore store) {
    backingStore = store;
    meta = new FaultyMetaStore(store);
  }

  private static MemoryMetaStore newStore() {
    TestThreads leases = new TestThreads();
    return new MemoryMetaStore(leases.clock(), leases.timers());
  }

  /// One coordinator process. It makes progress only while the test drives its `threads`.
  final class Instance {
    final TestThreads threads;

    /// The names of the messages whose callbacks this instance has completed, in order.
    final List<String> applied = new ArrayList<>();

    final FencedStore store =
        new FencedStore(meta, MetadataGuard.NONE, maxMetadataBytes, SystemClock.INSTANCE);
    final Broadcaster broadcaster;
    CompletableFuture<Void> ready = CompletableFuture.completedFuture(null);
    ClusterRole role = ClusterRole.PRIMARY;

    /// The name of the message whose callback throws; empty for none.
    String failingCallback = "";

    Instance() {
      this(new TestThreads());
    }

    Instance(TestThreads testThreads) {
      threads = testThreads;
      threads.await(store.acquireTerm());
      Tso tso =
          new Tso(threads, store, new ChannelTerms(), Leadership.SOLE, new SimpleMeterRegistry());
      threads.await(tso.start(/* resetOn= */ ""));
      AckCallbacks callbacks = new AckCallbacks();
      callbacks.on(Message.DropPartition.class, this::apply);
      callbacks.on(Message.AlterReplicateConfig.class, (m, _) -> alterReplication(m.after()));
      broadcaster =
          new Broadcaster(
              new BroadcasterDeps(
                  threads,
                  new Rng(1),
                  store,
                  new BroadcasterDeps.Services(wal, tso, () -> ready),
                  () -> role,
                  new BroadcasterDeps.Telemetry(traces, new BroadcasterMetrics(metrics))),
              config,
              callbacks);
    }

    Instance recover() {
      backingStore
          .get(REPLICATION)
          .join()
          .ifPresent(stored -> role = roleIn(WireJson.read(stored.value(), ReplicateConfig.class)));
      threads.await(broadcaster.recover());
      return this;
    }

    private AckCallback.Effect apply(Message.DropPartition message, AckedBroadcast acked) {
      String name = nameOf(message);
      if (name.equals(failingCallback)) {
        throw new IllegalStateException("injected failure");
      }
      return new AckCallback.Effect(
          Txn.builder().put("effect/" + name, new byte[] {1}),
          () -> {
            applied.add(name);
            return CompletableFuture.completedFuture(null);
          });
    }

    private AckCallback.Effect alterReplication(ReplicateConfig after) {
      return new AckCallback.Effect(
          Txn.builder().put(REPLICATION, WireJson.write(after)),
          () -> {
            role = roleIn(after);
            applied.add("replication");
            return CompletableFuture.completedFuture(null);
          });
    }

    /// Broadcasts the message `name` as a child of `span`.
    CompletableFuture<BroadcastResult> send(Span span, String collection, String name) {
      return broadcaster
          .withResourceKeys(CONTEXT.withSpan(span), LockPattern.COLLECTION.of("d", collection))
          .thenCompose(handle -> handle.broadcast(message(name)));
    }

    CompletableFuture<BroadcastHandle> lock(String collection) {
      return broadcaster.withResourceKeys(CONTEXT, LockPattern.COLLECTION.of("d", collection));
    }

    /// Locks `collection` and broadcasts the message `name`.
    CompletableFuture<BroadcastResult> send(String collection, String name) {
      return send(collection, message(name));
    }

    CompletableFuture<BroadcastResult> send(String collection, BroadcastMessage message) {
      return lock(collection).thenCompose(handle -> handle.broadcast(message));
    }
  }

  private static ClusterRole roleIn(ReplicateConfig config) {
    return config.sourceOf(CONTROL.pchannel()) == null
        ? ClusterRole.PRIMARY
        : ClusterRole.SECONDARY;
  }

  static BroadcastMessage message(String name) {
    return message(name, /* ackSyncUp= */ false);
  }

  /// Returns a DropPartition message for the control channel and two shards. Its collection id
  /// carries the numeric `name`.
  static BroadcastMessage message(String name, boolean ackSyncUp) {
    long number = Long.parseLong(name);
    Message.Broadcast body =
        new Message.DropPartition(new CollectionId(number), new PartitionId(1));
    List<VChannel> targets =
        List.of(
            CONTROL,
            VChannel.of(PChannel.of("c", 0), new CollectionId(number), 0),
            VChannel.of(PChannel.of("c", 1), new CollectionId(number), 1));
    return new BroadcastMessage(body, targets, ackSyncUp, Map.of());
  }

  static String nameOf(Message message) {
    return ((Message.DropPartition) message).collectionId().toString();
  }

  List<KeyValue> stored(String prefix) {
    return backingStore.range(KeyRange.prefix(prefix)).join().entries();
  }

  List<String> keys(String prefix) {
    return stored(prefix).stream().map(KeyValue::key).toList();
  }

  List<BroadcastTaskCodec.Stored> tasks() {
    return stored(BroadcastTaskCodec.PREFIX).stream().map(BroadcastTaskCodec::decode).toList();
  }
}
