package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.FaultHandler;
import io.elanus.base.id.MessageId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.FaultyWal;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.WalRetention;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Runs a [StreamingNode] on deterministic threads, over in-memory stores that survive simulated
/// crashes.
final class StreamingHarness implements AutoCloseable {
  static final CallContext CONTEXT = CallContext.background("test");

  final WalBackend wal;
  final FaultyWal log;
  final MetaStore meta;
  final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  final FakeDataCoord coord;
  ObjectStore objects;
  WalRetention retention = WalRetention.NONE;
  MemoryBudget memory = MemoryBudget.unlimited();
  GrowingRowStore rows = new GrowingRowStore(memory);
  ControllableTso tso;
  TestThreads threads;
  StreamingNode node;
  long term;
  final List<Throwable> faults = new ArrayList<>();
  private final Map<String, String> settings = new TreeMap<>();
  private final @Nullable Rng rng;

  StreamingHarness() {
    this(new MemoryWal(), null);
  }

  /// Creates a harness over `wal`; a non-null `rng` randomizes the interleaving of tasks.
  StreamingHarness(WalBackend wal, @Nullable Rng rng) {
    this.rng = rng;
    this.wal = wal;
    this.log = new FaultyWal(wal);
    this.threads = threads();
    this.meta = new MemoryMetaStore(threads.clock(), threads.timers());
    this.objects = new MemoryObjectStore();
    this.coord = new FakeDataCoord();
    this.tso = new ControllableTso(threads.clock());
    this.node = build();
  }

  private TestThreads threads() {
    return rng == null ? new TestThreads() : new TestThreads(rng.split("threads" + term));
  }

  /// Replaces the node with one that has this setting. Must be called before [#open].
  StreamingHarness with(String key, String value) {
    settings.put(key, value);
    node = build();
    return this;
  }

  StreamingHarness withMemory(long heapMb, long offHeapMb) {
    memory = new MemoryBudget(heapMb << 20, offHeapMb << 20);
    node = build();
    return this;
  }

  StreamingHarness withObjects(ObjectStore store) {
    objects = store;
    node = build();
    return this;
  }

  private StreamingNode build() {
    rows = new GrowingRowStore(memory);
    FaultHandler handler = (_, fault) -> faults.add(fault);
    return new StreamingNode(
        new StreamingDeps(
            new StreamingDeps.Storage(log, meta, objects),
            new StreamingDeps.Coordinator(
                tso, coord, coord, (context, request) -> retention.retained(context, request)),
            new StreamingDeps.Process(threads, new Rng(7), handler, meters, rows),
            ConfigBinder.bind(StreamingConfig.class, Settings.of(settings))));
  }

  /// Opens the PChannel at the next term.
  StreamingHarness open() {
    term++;
    threads.await(node.open(CONTEXT, new OpenChannel(PCHANNEL, term)));
    return this;
  }

  /// Abandons the node without closing it and opens the channel on a new node at the next term.
  void crash() {
    threads = threads();
    ControllableTso before = tso;
    tso = new ControllableTso(threads.clock());
    tso.idsAfter(before);
    // The new node has a new clock, which must overtake the old oracle's timestamps.
    while (!tso.now().isAfter(before.now())) {
      threads.clock().advance(Duration.ofMillis(1));
    }
    node = build();
    open();
  }

  CollectionMeta createCollection(long id) {
    CollectionMeta collection = StreamingFixtures.collection(id);
    appendOne(StreamingFixtures.create(collection));
    coord.add(collection);
    return collection;
  }

  CompletableFuture<AppendResponse> append(boolean atomic, WalMessage... messages) {
    return node.append(
        CONTEXT, new AppendRequest(messages[0].vchannel(), List.of(messages), atomic));
  }

  AppendResult appendOne(WalMessage message) {
    return threads.await(append(/* atomic= */ false, message)).results().getFirst();
  }

  List<AppendResult> appendTxn(WalMessage... messages) {
    return threads.await(append(/* atomic= */ true, messages)).results();
  }

  RecordingReader read(long collection, MessageId from) {
    RecordingReader reader = new RecordingReader();
    node.subscribe(
        StreamingFixtures.vchannel(collection), from, threads.loop("reader", 1 << 16), reader);
    return reader;
  }

  /// Returns a reader that has consumed the collection up to the current time.
  RecordingReader readAll(long collection) {
    RecordingReader reader = read(collection, MessageId.NONE);
    HybridTs now = tso.now();
    node.demandTick(StreamingFixtures.vchannel(collection), now);
    threads.pump();
    if (!reader.tick.isAtLeast(now)) {
      throw new AssertionError("reader is at " + reader.tick + ", expected " + now);
    }
    return reader;
  }

  /// Fails the test if the node reported a fault.
  @Override
  public void close() {
    if (!faults.isEmpty()) {
      throw new AssertionError("faults were reported", faults.getFirst());
    }
  }
}
