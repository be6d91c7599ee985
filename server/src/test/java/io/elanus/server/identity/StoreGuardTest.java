package io.elanus.server.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.id.VChannel;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.server.config.NodeSettings;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.SegmentMeta;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the identity protocol on in-memory stores.
final class StoreGuardTest {
  private static final String PREFIX = CoordConfig.DEFAULT.channels().prefix();
  private static final String SEGMENT = "segments/5/6/70/manifest";

  private final TestThreads threads = new TestThreads();
  private final List<Throwable> faults = new ArrayList<>();
  private MetaStore meta = newMeta();
  private WalBackend wal = new MemoryWal();
  private ObjectStore objects = new MemoryObjectStore();
  private boolean standalone;
  private int guards;

  private MetaStore newMeta() {
    return new MemoryMetaStore(threads.clock(), threads.timers());
  }

  private StoreGuard guard(StoreGuard.Stores stores, String... enabledSettings) {
    Map<String, String> settings = new TreeMap<>();
    List.of(enabledSettings).forEach(key -> settings.put(key, "true"));
    return new StoreGuard(
        stores,
        NodeSettings.bind(Settings.of(settings)),
        threads,
        new Rng(++guards),
        (_, fault) -> faults.add(fault));
  }

  private StoreGuard start(String... enabledSettings) {
    StoreGuard guard =
        guard(new StoreGuard.Stores(meta, wal, objects, standalone, _ -> {}), enabledSettings);
    threads.await(guard.start());
    threads.advance(Duration.ofSeconds(1));
    return guard;
  }

  private void assertRefused(String reason) {
    assertThatThrownBy(this::start)
        .hasMessageContainingAll(reason, "elanus.storage.forceStart=true");
  }

  private void put(String key, String value) {
    threads.await(meta.txn(Txn.put(key, value.getBytes(StandardCharsets.UTF_8))));
  }

  private MetaStore copyOfMeta() {
    MetaStore copy = newMeta();
    for (KeyValue entry : threads.await(meta.range(KeyRange.ALL)).entries()) {
      threads.await(copy.txn(Txn.put(entry.key(), entry.value())));
    }
    return copy;
  }

  /// Wraps `target` so that `before` runs ahead of each call, and may throw.
  private static <T> T intercept(Class<T> type, T target, Runnable before) {
    InvocationHandler handler =
        (_, method, arguments) -> {
          if (method.getName().equals("identity")) {
            return intercept(
                WalIdentity.class, (WalIdentity) method.invoke(target, arguments), before);
          }
          try {
            before.run();
          } catch (DbException e) {
            if (method.getReturnType() == CompletableFuture.class) {
              return CompletableFuture.failedFuture(e);
            }
            throw e;
          }
          return method.invoke(target, arguments);
        };
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private static void fail() {
    throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "outage");
  }

  /// Starts a guard that crashes after `calls` storage calls, and returns whether it got further.
  private boolean survives(int calls) {
    AtomicInteger left = new AtomicInteger(calls);
    Runnable countDown =
        () -> {
          if (left.decrementAndGet() < 0) {
            fail();
          }
        };
    try (StoreGuard guard =
        guard(
            new StoreGuard.Stores(
                intercept(MetaStore.class, meta, countDown),
                intercept(WalBackend.class, wal, countDown),
                intercept(ObjectStore.class, objects, countDown),
                standalone,
                _ -> {}))) {
      guard.start();
      threads.advance(Duration.ofSeconds(1));
    }
    return left.get() >= 0;
  }

  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true", "false, false"})
  void startsAfterACrashAtEveryStep(boolean isStandalone, boolean isNew) {
    standalone = isStandalone;
    boolean survived = false;
    for (int calls = 0; !survived; calls++) {
      meta = newMeta();
      wal = new MemoryWal();
      objects = new MemoryObjectStore();
      if (!isNew) {
        start().close();
      }
      survived = survives(calls);
      survives(calls);

      try (StoreGuard guard = start()) {
        assertThat(guard.keepsOrphans()).isFalse();
      }
    }
    assertThat(faults).isEmpty();
  }

  @Test
  void refusesMetadataFromBeforeACatalogChange() {
    StoreGuard guard = start();
    MetaStore older = copyOfMeta();
    guard.onCatalogChanged();
    threads.await(guard.beforeDelete(), Duration.ofSeconds(1));
    guard.close();

    meta = older;

    assertRefused("the metadata is older than the object store");
  }

  @Test
  void eitherDataStoreExposesForeignMetadata() {
    start().close();
    WalBackend foreign = wal;
    meta = newMeta();
    objects = new MemoryObjectStore();
    assertRefused("the metadata is missing: it has no identity, but the WAL has");

    wal = new MemoryWal();
    start().close();
    wal = foreign;
    standalone = true;
    assertRefused("the WAL and the metadata belong to different deployments");
  }

  @Test
  void clusterRefusesAnOlderWal() {
    start().close();
    WalBackend older = new MemoryWal();
    older.identity(PREFIX).write(wal.identity(PREFIX).read().orElseThrow());
    start().close();

    wal = older;

    assertRefusedToJoin("the WAL is older than the metadata");
  }

  @Test
  void clusterRefusesAnOlderBucketOnlyIfItLacksSegments() {
    start().close();
    byte[] older = objects.get(ObjectKeys.IDENTITY);
    start().close();
    SegmentMeta.Location location =
        new SegmentMeta.Location(
            new CollectionId(5), new PartitionId(6), VChannel.of(PChannel.of(PREFIX, 0)));
    SegmentMeta segment =
        SegmentMeta.flushed(new SegmentId(70), location, "segments/5/6/70", SegmentStats.EMPTY);
    put("catalog/collection/5", "{}");
    threads.await(
        meta.txn(Txn.put("segments/seg/5/70", WireJson.write(SegmentRecord.live(segment)))));

    objects.put(ObjectKeys.IDENTITY, older);
    assertRefusedToJoin("the object store is older than the metadata");

    objects.put(SEGMENT, new byte[1]);
    threads.await(verifyAll());
  }

  private void assertRefusedToJoin(String reason) {
    assertThatThrownBy(() -> threads.await(verifyAll())).hasMessageContaining(reason);
  }

  private StoreCheck check() {
    return new StoreCheck(
        meta, () -> wal.identity(PREFIX), () -> objects, Runnable::run, standalone);
  }

  private CompletableFuture<Void> verifyAll() {
    return check().verify(Set.of(StoreCheck.DataStore.values()));
  }

  @Test
  void permitsNoDeletionBeforeItHasStarted() {
    StoreGuard guard = guard(new StoreGuard.Stores(meta, wal, objects, standalone, _ -> {}));

    assertThat(guard.beforeDelete()).isCompletedExceptionally();
  }

  @Test
  void stopsDeletingWhenTheMetadataIsRolledBackWhileRunning() {
    start().close();
    byte[] older = threads.await(meta.get(IdentityRecord.KEY)).orElseThrow().value();
    StoreGuard guard = start();
    threads.await(meta.txn(Txn.put(IdentityRecord.KEY, older)));

    CompletableFuture<Void> first = guard.beforeDelete();
    threads.advance(Duration.ofSeconds(5));
    CompletableFuture<Void> later = guard.beforeDelete();
    threads.advance(Duration.ofSeconds(5));

    assertThat(first).isCompletedExceptionally();
    assertThat(later).isNotCompleted();
    assertThat(faults).singleElement().asString().contains("the metadata is older");
  }

  @Test
  void toleratesAMismatchThatIsGoneInTheNextRound() {
    StoreGuard guard = start();
    byte[] identity = objects.get(ObjectKeys.IDENTITY);
    objects.delete(ObjectKeys.IDENTITY);
    guard.onCatalogChanged();
    threads.advance(Duration.ofSeconds(1));

    objects.put(ObjectKeys.IDENTITY, identity);

    threads.await(guard.beforeDelete(), Duration.ofSeconds(5));
    assertThat(faults).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void otherDamageSuspendsDeletionsOnlyWhileItLasts(boolean isStandalone) {
    standalone = isStandalone;
    AtomicBoolean isDamaged = new AtomicBoolean();
    // The marker is written last in a round, after the stores have been found to match.
    IntConsumer marker =
        _ -> {
          if (isDamaged.get()) {
            throw DbException.of(ErrorCode.DATA_INTEGRITY);
          }
        };
    StoreGuard guard = guard(new StoreGuard.Stores(meta, wal, objects, standalone, marker));
    threads.await(guard.start());

    isDamaged.set(true);
    CompletableFuture<Void> refused = guard.beforeDelete();
    threads.advance(Duration.ofSeconds(10));
    isDamaged.set(false);

    assertThat(refused).isCompletedExceptionally();
    assertThat(faults).isEmpty();
    threads.await(guard.beforeDelete(), Duration.ofSeconds(5));
  }

  @ParameterizedTest
  @ValueSource(strings = {IdentityRecord.KEY, CheckpointChain.MARKER_KEY})
  void corruptEntryOfTheComparisonIsAMismatch(String key) {
    start().close();
    threads.pump();
    put(key, "{");

    guard(new StoreGuard.Stores(meta, wal, objects, standalone, _ -> {})).start();
    threads.advance(Duration.ofSeconds(10));

    assertThat(faults).extracting("reason").containsOnly(ErrorReason.STORE_MISMATCH);
  }

  @Test
  void failoverNeedsOnlyOneDataStore() {
    start().close();
    WalBackend noWal = intercept(WalBackend.class, wal, StoreGuardTest::fail);
    ObjectStore noObjects = intercept(ObjectStore.class, objects, StoreGuardTest::fail);

    threads.await(guard(new StoreGuard.Stores(meta, noWal, objects, standalone, _ -> {})).start());
    threads.await(guard(new StoreGuard.Stores(meta, wal, noObjects, standalone, _ -> {})).start());

    StoreGuard blind = guard(new StoreGuard.Stores(meta, noWal, noObjects, standalone, _ -> {}));
    assertThatThrownBy(() -> threads.await(blind.start())).hasMessageContaining("outage");
    assertThat(faults).isEmpty();
  }

  @Test
  void keepsOrphansAfterAForcedStartUntilTheyAreReleased() {
    start().close();
    meta = newMeta();
    assertThatThrownBy(() -> start("elanus.storage.forceStart"))
        .hasMessageContaining("run 'elanus recover'");
    assertThat(threads.await(meta.range(KeyRange.ALL)).entries()).isEmpty();
    objects.deleteAll(ObjectKeys.CHECKPOINT);
    start("elanus.storage.forceStart").close();

    try (StoreGuard later = start()) {
      assertThat(later.keepsOrphans()).isTrue();
    }
    start("elanus.gc.forceOrphanRemoval").close();
    assertThat(start().keepsOrphans()).isFalse();
  }

  @Test
  void doesNotClaimStoresWhoseMetadataIsLost() {
    objects.put(SEGMENT, new byte[1]);
    assertRefused("it is empty, but the object store has segments");
    assertThat(objects.list("")).hasSize(1);

    objects = new MemoryObjectStore();
    threads.await(wal.open(PChannel.of(PREFIX, 0), 1, WalOpenOptions.DEFAULT));
    assertRefused("it is empty, but the WAL has logs");
    assertThat(threads.await(meta.range(KeyRange.ALL)).entries()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{'id':1,'generation':2,'confirmed':2,'version':4}",
        "{'id':'text','record':{'id':1,'generation':2,'confirmed':2,'version':4}}"
      })
  void refusesEarlierClusterVersionsEvenIfForced(String json) {
    put(IdentityRecord.KEY, json.replace('\'', '"'));

    assertThatThrownBy(() -> start("elanus.storage.forceStart"))
        .hasMessageContainingAll("an earlier build", "stop all processes");
    assertThat(threads.await(meta.get(IdentityRecord.KEY)).orElseThrow().modRevision())
        .isEqualTo(threads.await(meta.range(KeyRange.ALL)).revision());
    assertThat(objects.list("")).isEmpty();
  }

  @Test
  void keepsTheVersionUntilItIsRaisedAndThenRefusesAnEarlierRelease() {
    start().close();
    StoreGuard upgraded = start("elanus.test.unreleasedClusterVersion");
    assertThat(upgraded.version().current()).isEqualTo(ClusterVersion.LATEST);

    threads.await(upgraded.version().raise(), Duration.ofSeconds(1));

    assertThat(upgraded.version().current()).isEqualTo(ClusterVersion.TESTING);
    upgraded.close();
    assertThatThrownBy(this::start).hasMessageContaining("start a newer release");
  }

  @Test
  void refusesTheBucketOfAnEarlierBuildWithoutItsMetadata() throws IOException {
    objects.put(
        ObjectKeys.IDENTITY, new StoreIdentity(7, 1).toString().getBytes(StandardCharsets.UTF_8));
    ByteArrayOutputStream checkpoint = new ByteArrayOutputStream();
    try (GZIPOutputStream gzip = new GZIPOutputStream(checkpoint)) {
      gzip.write(/* version */ 1);
    }
    objects.put(new CheckpointObjects.Name(1, 1).key(), checkpoint.toByteArray());

    assertThatThrownBy(this::start).hasMessageContainingAll("an earlier build", "elanus recover");
    assertThat(objects.list("")).hasSize(2);
  }

  private String storedIdentity() {
    return new String(objects.get(ObjectKeys.IDENTITY), StandardCharsets.US_ASCII).strip();
  }

  @Test
  void recognizesAnyDamageToAnIdentityButNotAForeignOne() {
    start().close();
    String intact = storedIdentity();
    for (int i = 0; i < intact.length(); i++) {
      for (String damaged :
          List.of(
              intact.substring(0, i),
              intact.substring(0, i) + "1234567890".repeat(4).substring(i, intact.length()))) {
        objects.put(ObjectKeys.IDENTITY, damaged.getBytes(StandardCharsets.US_ASCII));
        assertThat(check().findStoreWithoutIdentity().isPresent())
            .as(damaged)
            .isEqualTo(!damaged.equals(intact));
      }
    }

    StoreIdentity own = StoreIdentity.parse(intact);
    StoreIdentity foreign = new StoreIdentity(own.id() ^ 1, own.generation());
    objects.put(ObjectKeys.IDENTITY, foreign.toString().getBytes(StandardCharsets.US_ASCII));
    assertThatThrownBy(check()::findStoreWithoutIdentity)
        .hasMessageContaining("different deployments");
  }

  @Test
  void claimsABucketWithFilesOfOtherApplications() {
    objects.put("import/rows.json", new byte[1]);
    objects.put("segments/customers/2026/1/list.csv", new byte[1]);

    assertThat(start().keepsOrphans()).isFalse();
  }
}
