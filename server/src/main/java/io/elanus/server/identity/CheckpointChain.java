package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import io.elanus.wire.codec.WireJson;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// An uninterrupted sequence of [CheckpointObjects]. Each object has the changes that a watch has
/// reported since the previous one. During a *scan*, it also has the next page of all keys.
///
/// Before each upload, the chain increments the *marker*, a key that holds the object's number, and
/// waits for the watch to report that. The object therefore has every change that was committed
/// before [#writeNext] was called, and only whole transactions. A page is read before the marker is
/// written, so the changes bring it up to the same revision.
///
/// For example, with pages of two keys:
///
/// | Object | Page | Changes | Checkpoint |
/// | --- | --- | --- | --- |
/// | 7 | a, b | | None; the previous chain still counts |
/// | 8 | c | a | 7 to 8, and the earlier objects are deleted |
/// | 9 | | c is deleted | 7 to 9 |
/// | 140 | a, b | b | 7 to 140, while the next scan runs |
/// | 141 | d | | 140 to 141 |
///
/// A chain cannot continue after a failure, or after another one has incremented the marker.
///
/// Confined to its event loop.
final class CheckpointChain implements WatchListener, AutoCloseable {
  static final String MARKER_KEY = "store/checkpoint";

  private static final int KEYS_PER_READ = 256;
  private static final long PAGE_BYTES = 4 << 20;

  /// The least weight of an object, which stands for the latency of its download.
  private static final long MIN_WEIGHT = 64 << 10;

  /// A scan begins once the objects after the last one weigh this much, and twice as much as it
  /// did.
  private static final long MIN_WEIGHT_TO_SCAN = 128 * MIN_WEIGHT;

  private static final Duration WATCH_TIMEOUT = Duration.ofSeconds(5);

  private final MetaStore meta;
  private final CheckpointObjects objects;
  private final Loop loop;
  private final Scheduler scheduler;
  private final Executor blocking;
  private final LongConsumer onScanned;
  private @Nullable Watch watch;
  private boolean closed;

  /// The changes since the last object. An empty value is a deletion.
  private Map<String, Optional<byte[]>> changes = new TreeMap<>();

  /// The value of the marker.
  private long number;

  /// Completes when the watch has reported the marker's value.
  private CompletableFuture<Void> reported = Futures.done();

  /// The last object, or null if there is none yet.
  private CheckpointObjects.@Nullable Name last;

  /// The keys that the running scan has yet to read, or null if none is running.
  private @Nullable KeyRange unscanned = KeyRange.ALL;

  /// The first object of the running or the last scan, and the weight of its objects.
  private long scanFirst;

  private long scanWeight;
  private long weightSinceScan;

  /// Creates a chain that has yet to be [opened][#open].
  ///
  /// @param onScanned receives the first object of a new checkpoint; earlier ones are obsolete
  CheckpointChain(
      MetaStore meta,
      CheckpointObjects objects,
      Threads threads,
      Loop loop,
      LongConsumer onScanned) {
    this.onScanned = onScanned;
    this.meta = meta;
    this.objects = objects;
    this.loop = loop;
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.blocking = threads.blocking("store/checkpoint");
  }

  /// Returns the number in a marker, or 0 if there is none.
  static long numberOf(Optional<KeyValue> marker) {
    return marker
        .map(entry -> StoreCheck.decode(() -> WireJson.read(entry.value(), Long.class)))
        .orElse(0L);
  }

  /// Continues after the marker. Fails with DATA_INTEGRITY if the object store has a later
  /// checkpoint.
  CompletableFuture<Void> open() {
    return Futures.submit(blocking, objects::list)
        .thenCompose(names ->
            meta.get(MARKER_KEY)
                .thenCompose(marker -> {
                  long stored = numberOf(marker);
                  long listed = names.isEmpty() ? 0 : names.getLast().number();
                  if (names.stream()
                      .anyMatch(name -> name.isComplete() && name.number() > stored)) {
                    throw StoreCheck.olderThanCheckpoint();
                  }
                  return stored >= listed
                      ? CompletableFuture.completedFuture(stored)
                      : replaceMarker(stored, listed).thenApply(_ -> listed);
                }))
        .thenAcceptAsync(
            stored -> {
              number = stored;
              scanFirst = stored + 1;
            },
            loop)
        .thenCompose(_ -> meta.watch("", loop.unlessClosed(), this))
        .thenAccept(started -> {
          if (!Tasks.tryExecute(loop, () -> keep(started))) {
            started.close();
          }
        });
  }

  private void keep(Watch started) {
    watch = started;
    if (closed) {
      started.close();
    }
  }

  private CompletableFuture<Void> replaceMarker(long expected, long next) {
    Compare isExpected =
        expected == 0
            ? new Compare.Absent(MARKER_KEY)
            : new Compare.Value(MARKER_KEY, WireJson.write(expected));
    return meta.txn(Txn.builder().when(isExpected).put(MARKER_KEY, WireJson.write(next)).build())
        .thenAccept(result -> {
          if (!result.succeeded()) {
            throw interrupted("another coordinator is writing it");
          }
        });
  }

  private static DbException interrupted(String reason) {
    return DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, reason);
  }

  /// Returns the last object if a checkpoint ends with it.
  Optional<CheckpointObjects.Name> checkpoint() {
    return Optional.ofNullable(last).filter(CheckpointObjects.Name::isComplete);
  }

  boolean isScanning() {
    return unscanned != null;
  }

  /// Stores the next object. The previous call must have succeeded.
  CompletableFuture<Void> writeNext() {
    if (unscanned == null && weightSinceScan >= Math.max(MIN_WEIGHT_TO_SCAN, 2 * scanWeight)) {
      unscanned = KeyRange.ALL;
      scanFirst = number + 1;
      scanWeight = 0;
    }
    boolean isPartOfScan = isScanning();
    Map<String, Optional<byte[]>> page = new TreeMap<>();
    return readPage(page, /* bytes= */ 0)
        .thenComposeAsync(_ -> advanceMarker(), loop)
        .thenComposeAsync(
            _ -> {
              page.putAll(changes);
              changes = new TreeMap<>();
              return upload(page, isPartOfScan);
            },
            loop);
  }

  private CompletableFuture<Void> readPage(Map<String, Optional<byte[]>> page, long bytes) {
    KeyRange rest = unscanned;
    if (rest == null || bytes >= PAGE_BYTES) {
      return Futures.done();
    }
    return meta.range(rest, KEYS_PER_READ)
        .thenComposeAsync(
            range -> {
              long total = bytes;
              for (KeyValue entry : range.entries()) {
                add(entry, page);
                total += entry.key().length() + entry.value().length;
              }
              unscanned = range.more() ? rest.after(range.entries().getLast().key()) : null;
              return readPage(page, total);
            },
            loop);
  }

  /// Leaves out the sessions and the leadership, which end with their processes.
  private static void add(KeyValue entry, Map<String, Optional<byte[]>> to) {
    if (entry.lease().equals(LeaseId.NONE)) {
      to.put(entry.key(), Optional.of(entry.value()));
    }
  }

  private CompletableFuture<Void> advanceMarker() {
    if (closed) {
      return CompletableFuture.failedFuture(interrupted("the watch has ended"));
    }
    CompletableFuture<Void> awaited = new CompletableFuture<>();
    reported = awaited;
    number++;
    return replaceMarker(number - 1, number)
        .thenCompose(_ ->
            scheduler.withTimeout(
                WATCH_TIMEOUT, awaited, () -> interrupted("the watch is silent")));
  }

  private CompletableFuture<Void> upload(
      Map<String, Optional<byte[]>> content, boolean isPartOfScan) {
    long first =
        isScanning() ? checkpoint().map(CheckpointObjects.Name::first).orElse(0L) : scanFirst;
    CheckpointObjects.Name name = new CheckpointObjects.Name(number, first);
    Invariant.check(
        last == null || last.number() + 1 == number,
        "object %s follows %s",
        name,
        String.valueOf(last));
    return Futures.submit(blocking, () -> objects.write(name, content))
        .thenAcceptAsync(
            bytes -> {
              last = name;
              long weight = Math.max(MIN_WEIGHT, bytes);
              scanWeight += isPartOfScan ? weight : 0;
              weightSinceScan = isPartOfScan ? 0 : weightSinceScan + weight;
              if (isPartOfScan && !isScanning()) {
                onScanned.accept(first);
              }
            },
            loop);
  }

  @Override
  public void onEvents(List<WatchEvent> events) {
    for (WatchEvent event : events) {
      switch (event) {
        case WatchEvent.Deleted deleted -> changes.put(deleted.key(), Optional.empty());
        case WatchEvent.Updated(KeyValue entry) -> {
          add(entry, changes);
          if (entry.key().equals(MARKER_KEY) && numberOf(Optional.of(entry)) == number) {
            reported.complete(null);
          }
        }
      }
    }
  }

  @Override
  public void onLost(Throwable reason) {
    close();
  }

  @Override
  public void close() {
    closed = true;
    reported.completeExceptionally(interrupted("the watch has ended"));
    if (watch != null) {
      watch.close();
    }
  }
}
