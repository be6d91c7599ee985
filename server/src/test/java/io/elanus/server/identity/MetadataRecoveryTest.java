package io.elanus.server.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.log.object.ObjectWal;
import io.elanus.engine.log.object.ObjectWalConfig;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.balance.ChannelAssignment;
import io.elanus.role.coord.tso.Tso;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.config.NodeSettings;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the metadata checkpoint and the recovery from it on in-memory stores.
final class MetadataRecoveryTest {
  private static final NodeSettings SETTINGS =
      NodeSettings.bind(Settings.of(Map.of("rootCoord.dmlChannelNum", "2")));
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  private final TestThreads threads = new TestThreads();
  private final List<Throwable> faults = new ArrayList<>();
  private final ObjectStore objects = new MemoryObjectStore();
  private final CheckpointObjects checkpoint = new CheckpointObjects(objects);
  private WalBackend wal = new MemoryWal();
  private MetaStore meta = newMeta();
  private boolean isBucketDown;

  private MetaStore newMeta() {
    return new MemoryMetaStore(threads.clock(), threads.timers());
  }

  private StoreGuard.Stores stores(MetaStore store) {
    InvocationHandler outage =
        (_, method, arguments) -> {
          if (isBucketDown) {
            throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "outage");
          }
          return method.invoke(objects, arguments);
        };
    ObjectStore bucket =
        (ObjectStore)
            Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {ObjectStore.class}, outage);
    return new StoreGuard.Stores(store, wal, bucket, /* standalone= */ false, _ -> {});
  }

  private StoreGuard start() {
    StoreGuard guard =
        new StoreGuard(
            stores(meta), SETTINGS, threads, new Rng(1), (_, fault) -> faults.add(fault));
    threads.await(guard.start());
    threads.advance(Duration.ofSeconds(1));
    return guard;
  }

  private MetadataRecovery recovery(MetaStore target) {
    return new MetadataRecovery(stores(target), SETTINGS, threads, _ -> {});
  }

  private MetaStore recover(MetaStore target) {
    MetadataRecovery recovery = recovery(target);
    MetadataRecovery.Plan plan = threads.await(recovery.plan(), PATIENCE).orElseThrow();
    assertThat(plan.mismatch()).isNull();
    threads.await(recovery.apply(plan), PATIENCE);
    return target;
  }

  private void assertRefused(MetaStore target, String reason) {
    List<KeyValue> before = threads.await(target.range(KeyRange.ALL)).entries();
    assertThatThrownBy(() -> threads.await(recovery(target).plan(), PATIENCE))
        .hasMessageContaining(reason);
    assertThat(threads.await(target.range(KeyRange.ALL)).entries()).isEqualTo(before);
    assertThat(objects.exists(CheckpointObjects.CHALLENGE)).isFalse();
  }

  private void put(String key, String value) {
    threads.await(meta.txn(Txn.put(key, value.getBytes(StandardCharsets.UTF_8))));
  }

  private void commit(StoreGuard guard, String key) {
    put(key, "value");
    threads.await(guard.checkpoint());
  }

  private Map<String, String> testKeys(MetaStore store) {
    return threads.await(store.range(KeyRange.prefix("test/"))).entries().stream()
        .collect(Collectors.toMap(KeyValue::key, entry -> Sha256.hex(entry.value())));
  }

  private MetaStore copyOfMeta() {
    MetaStore copy = newMeta();
    threads
        .await(meta.range(KeyRange.ALL))
        .entries()
        .forEach(entry -> threads.await(copy.txn(Txn.put(entry.key(), entry.value()))));
    return copy;
  }

  @Test
  void checkpointEqualsTheMetadataAcrossScansAndStaysBounded() {
    Rng rng = new Rng(7);
    // Several pages, so that changes fall between the reads of a scan.
    for (int i = 0; i < 1500; i++) {
      put("test/" + i, Integer.toString(i % 10).repeat(8000));
    }
    StoreGuard guard = start();
    Set<Long> scans = new TreeSet<>();
    for (int round = 0; round < 900; round++) {
      CompletableFuture<Void> running = guard.checkpoint();
      meta.txn(Txn.delete("test/" + rng.nextInt(1600)));
      put("test/" + rng.nextInt(1600), "round " + round);
      threads.await(running.thenCompose(_ -> guard.checkpoint()));
      CheckpointObjects.Name latest = checkpoint.latest().orElseThrow();
      if (scans.add(latest.first()) || round % 300 == 0) {
        Map<String, String> stored = new TreeMap<>();
        checkpoint
            .read(latest)
            .subMap("test/", "test0")
            .forEach((key, value) -> stored.put(key, Sha256.hex(value)));
        assertThat(stored).isEqualTo(testKeys(meta));
      }
    }
    guard.close();

    assertThat(scans).hasSizeGreaterThan(3);
    assertThat(checkpoint.list()).hasSizeLessThan(450);
    assertThat(testKeys(recover(newMeta()))).isEqualTo(testKeys(meta));
  }

  @Test
  void idleCoordinatorUploadsNothing() {
    start();
    List<ObjectStat> before = objects.list("");
    put(Tso.TIMESTAMP_KEY, "1");

    threads.advance(Duration.ofHours(1));

    assertThat(objects.list("")).isEqualTo(before);
  }

  @Test
  void changesAndDeletionsWaitForTheObjectStore() {
    StoreGuard guard = start();
    isBucketDown = true;
    put("test/a", "1");
    CompletableFuture<Void> stored = guard.checkpoint();
    CompletableFuture<Void> deletion = guard.beforeDelete();
    threads.advance(PATIENCE);
    assertThat(stored).isNotDone();
    assertThat(deletion).isCompletedExceptionally();

    isBucketDown = false;
    threads.await(stored, PATIENCE);

    assertThat(checkpoint.read(checkpoint.latest().orElseThrow())).containsKey("test/a");
  }

  @Test
  void copyThatLacksOnlyTheLastChangeIsRejectedAndRecovered() {
    StoreGuard guard = start();
    put("test/deleted", "1");
    MetaStore snapshot = copyOfMeta();
    threads.await(meta.txn(Txn.delete("test/deleted")));
    commit(guard, "test/added");
    guard.close();
    meta = snapshot;
    String prefix = SETTINGS.coord().channels().prefix();
    StoreCheck check =
        new StoreCheck(
            snapshot,
            () -> wal.identity(prefix),
            () -> objects,
            Runnable::run,
            /* standalone= */ false);
    Set<StoreCheck.DataStore> all = Set.of(StoreCheck.DataStore.values());
    assertThatThrownBy(() -> threads.await(check.verify(all)))
        .hasMessageContaining("older than its checkpoint");

    assertThat(testKeys(recover(snapshot))).containsOnlyKeys("test/added");

    threads.await(check.verify(all));
    assertThat(threads.await(recovery(snapshot).plan(), PATIENCE)).isEmpty();
  }

  @Test
  void formerMetadataIsRejectedAfterARecoveryAndCannotReplaceItsCheckpoint() {
    StoreGuard former = start();
    // The coordinator is cut off from the bucket, unlike the recovery.
    isBucketDown = true;
    MetaStore recovered = newMeta();
    MetadataRecovery recovery =
        new MetadataRecovery(
            new StoreGuard.Stores(recovered, wal, objects, /* standalone= */ false, _ -> {}),
            SETTINGS,
            threads,
            _ -> {});
    threads.await(
        recovery.plan().thenCompose(plan -> recovery.apply(plan.orElseThrow())), PATIENCE);

    isBucketDown = false;
    threads.advance(Duration.ofSeconds(10));

    assertThat(faults).singleElement().asString().contains("the metadata is older");
    assertThatThrownBy(() -> threads.await(former.checkpoint())).hasMessageContaining("closed");
    assertThat(threads.await(recovery(recovered).plan(), PATIENCE)).isEmpty();
  }

  @Test
  void deletedCheckpointIsWrittenAgain() {
    StoreGuard guard = start();
    commit(guard, "test/a");

    objects.deleteAll(ObjectKeys.CHECKPOINT);
    threads.advance(Duration.ofSeconds(10));
    guard.close();

    assertThat(testKeys(recover(newMeta()))).containsOnlyKeys("test/a");
  }

  @Test
  void damagedCheckpointIsWrittenAgainOnRequestOrWithinAnHour() {
    StoreGuard guard = start();
    commit(guard, "test/a");
    objects.put(checkpoint.list().getFirst().key(), new byte[7]);
    guard.verifyCheckpoint();
    threads.advance(Duration.ofSeconds(10));
    commit(guard, "test/b");
    checkpoint.verify(checkpoint.latest().orElseThrow());

    objects.delete(checkpoint.list().getFirst().key());
    threads.advance(Duration.ofMinutes(61));
    guard.close();

    assertThat(testKeys(recover(newMeta()))).containsOnlyKeys("test/a", "test/b");
  }

  @Test
  void refusesToDeleteTheKeysOfAnotherApplication() {
    start().close();
    meta = newMeta();
    put("session/rootcoord", "{}");

    assertRefused(meta, "session/rootcoord");
  }

  @Test
  void refusesWhileACoordinatorOrAnyProcessIsRunning() {
    StoreGuard guard = start();
    assertRefused(newMeta(), "a coordinator is using the object store");
    guard.close();

    meta = newMeta();
    Session.Member member = new Session.Member(new NodeId(1), List.of(Role.PROXY), "10.0.0.7:1");
    threads.await(meta.txn(Txn.put("session/node/1", WireJson.write(member))));
    assertRefused(meta, "the process at 10.0.0.7:1");
  }

  @Test
  void refusesToReplaceTheMetadataOfAnotherDeployment() {
    start().close();
    meta = newMeta();
    threads.await(
        meta.txn(
            Txn.put(
                IdentityRecord.KEY,
                new IdentityRecord(7, 1, 1, /* keepsOrphans= */ false, ClusterVersion.LATEST)
                    .encode())));

    assertRefused(meta, "another deployment");
  }

  @Test
  void refusesAMissingOrDamagedCheckpoint() {
    assertRefused(newMeta(), "no metadata checkpoint");
    StoreGuard guard = start();
    commit(guard, "test/a");
    commit(guard, "test/b");
    guard.close();
    String middle = checkpoint.list().get(1).key();

    byte[] content = objects.get(middle);
    content[content.length / 2] ^= 1;
    objects.put(middle, content);
    assertRefused(newMeta(), middle + " of the metadata checkpoint is corrupt");
    objects.delete(middle);
    assertRefused(newMeta(), "is missing");
  }

  @Test
  void planNamesACheckpointThatLacksItsLastObjectsAndAMissingWal() {
    StoreGuard guard = start();
    threads.await(guard.beforeDelete(), PATIENCE);
    guard.close();
    WalBackend intact = wal;
    wal = new MemoryWal();
    assertThat(threads.await(recovery(newMeta()).plan(), PATIENCE).orElseThrow().mismatch())
        .contains("the WAL is missing");

    wal = intact;
    objects.delete(checkpoint.latest().orElseThrow().key());

    assertThat(threads.await(recovery(newMeta()).plan(), PATIENCE).orElseThrow().mismatch())
        .contains("the metadata is older than the object store");
  }

  /// The writer stands for a StreamingNode whose coordinator is paused, and does not answer.
  @Test
  void formerWriterAcknowledgesNothingThatTheRecoveredLogLacks() {
    WalBackend former = new ObjectWal(objects, meta, threads, new ObjectWalConfig(20));
    wal = former;
    start().close();
    PChannel pchannel = PChannel.of(SETTINGS.coord().channels().prefix(), 1);
    WalLog log = threads.await(former.open(pchannel, 1, WalOpenOptions.DEFAULT));
    MetaStore target = newMeta();
    wal = new ObjectWal(objects, target, threads, new ObjectWalConfig(20));
    MetadataRecovery recovery = recovery(target);
    CompletableFuture<?> recovered =
        recovery.plan().thenCompose(plan -> recovery.apply(plan.orElseThrow()));

    List<CompletableFuture<List<MessageId>>> appends = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      appends.add(log.appendBytes(List.of(new byte[] {1})));
      threads.advance(Duration.ofMillis(300));
    }

    assertThat(recovered).isCompleted();
    assertThat(appends.getLast()).isCompletedExceptionally();
    MessageId end =
        threads.await(wal.open(pchannel, Long.MAX_VALUE >> 16, WalOpenOptions.DEFAULT)).lastId();
    assertThat(appends)
        .filteredOn(append -> !append.isCompletedExceptionally())
        .isNotEmpty()
        .noneMatch(append -> append.join().getLast().isAfter(end));
    assertThat(objects.list("wal/")).noneMatch(object -> object.key().contains("lowest-term"));
  }

  @Test
  void refusedRecoveryAdmitsTheWritersAgain() {
    WalBackend former = new ObjectWal(objects, meta, threads, new ObjectWalConfig(20));
    wal = former;
    start().close();
    PChannel pchannel = PChannel.of(SETTINGS.coord().channels().prefix(), 1);
    MetadataRecovery recovery = recovery(newMeta());
    CompletableFuture<?> applied =
        recovery.apply(threads.await(recovery.plan(), PATIENCE).orElseThrow());
    threads.advance(Duration.ofSeconds(1));
    assertThatThrownBy(() -> threads.await(former.open(pchannel, 1, WalOpenOptions.DEFAULT)))
        .hasMessageContaining("fenced");

    start();

    assertThatThrownBy(() -> threads.await(applied, PATIENCE))
        .hasMessageContaining("still running");
    WalLog log = threads.await(former.open(pchannel, 1, WalOpenOptions.DEFAULT));
    assertThat(threads.await(log.appendBytes(List.of(new byte[] {1})), PATIENCE)).hasSize(1);
  }

  @Test
  void formerCoordinatorThatReturnsAfterTheLastChallengeDeletesNothing() {
    StoreGuard former = start();
    byte[] identity = objects.get(ObjectKeys.IDENTITY);
    // All that a recovery has written by then.
    checkpoint.write(new CheckpointObjects.Name(1 << 20, 1 << 20), Map.of());

    assertThatThrownBy(() -> threads.await(former.beforeDelete(), PATIENCE))
        .hasMessageContaining("older than its checkpoint");
    assertThat(objects.get(ObjectKeys.IDENTITY)).isEqualTo(identity);
  }

  /// The original etcd may have been merely unreachable.
  @ParameterizedTest
  @ValueSource(strings = {"checking", "reading the ends"})
  void formerMetadataStaysUsableAfterAnInterruptedRecovery(String lastStep) {
    wal = new ObjectWal(objects, meta, threads, new ObjectWalConfig(20));
    PChannel pchannel = PChannel.of(SETTINGS.coord().channels().prefix(), 0);
    String assignment = ChannelAssignment.PREFIX + pchannel.name();
    threads.await(
        meta.txn(
            Txn.put(
                assignment, WireJson.write(new ChannelAssignment(pchannel, new NodeId(1), 1)))));
    start().close();
    List<String> steps = new ArrayList<>();
    MetaStore target = newMeta();
    MetadataRecovery recovery =
        new MetadataRecovery(
            stores(target),
            SETTINGS,
            threads,
            step -> {
              steps.add(step);
              isBucketDown = steps.size() > 2 && step.startsWith(lastStep); // As if it was killed.
            });
    assertThatThrownBy(() ->
        threads.await(
            recovery.plan().thenCompose(plan -> recovery.apply(plan.orElseThrow())), PATIENCE));
    isBucketDown = false;

    if (lastStep.equals("checking")) {
      // Unlike a killed process, this one has cleaned up.
      threads.await(wal.revokeLeases(pchannel, 2));
      objects.put(CheckpointObjects.CHALLENGE, new byte[0]);
    } else {
      start().close();
      assertThat(faults).first().asString().contains("run 'elanus recover'");
      recover(meta);
    }
    start();
    threads.advance(Duration.ofSeconds(10));

    long term =
        WireJson.read(
                threads.await(meta.get(assignment)).orElseThrow().value(), ChannelAssignment.class)
            .term();
    WalLog log = threads.await(wal.open(pchannel, term, WalOpenOptions.DEFAULT));
    assertThat(threads.await(log.appendBytes(List.of(new byte[] {1})), PATIENCE)).hasSize(1);
  }

  @Test
  void recoveryThatTheFormerClusterHasOutrunCanBeRepeated() {
    wal = new ObjectWal(objects, newMeta(), threads, new ObjectWalConfig(20));
    start().close();
    Map<String, byte[]> contents = new TreeMap<>();
    objects.list("").forEach(object -> contents.put(object.key(), objects.get(object.key())));

    MetaStore target = recover(newMeta());
    // As if the former coordinator had won the race for the last step.
    objects.list("").forEach(object -> objects.delete(object.key()));
    contents.forEach(objects::put);

    threads.advance(Duration.ofSeconds(1));
    StoreGuard former = start();
    commit(former, "test/late");
    former.close();

    assertThat(testKeys(recover(target))).containsOnlyKeys("test/late");
  }

  @Test
  void reportsALogThatCannotBeRead() {
    wal = new ObjectWal(objects, meta, threads, new ObjectWalConfig(20));
    start().close();
    PChannel pchannel = PChannel.of(SETTINGS.coord().channels().prefix(), 1);
    threads.await(wal.open(pchannel, 1, WalOpenOptions.DEFAULT));
    String manifest = objects.list("wal/" + pchannel.name() + "/manifests/").getFirst().key();
    objects.put(manifest, new byte[100]);
    MetaStore target = newMeta();
    wal = new ObjectWal(objects, target, threads, new ObjectWalConfig(20));
    MetadataRecovery recovery = recovery(target);

    List<String> damage =
        threads.await(
            recovery.plan().thenCompose(plan -> recovery.apply(plan.orElseThrow())), PATIENCE);

    assertThat(damage).singleElement().asString().contains(manifest, "is corrupt");
  }

  @Test
  void challengesAgainBeforeItChangesAnything() {
    start().close();
    MetaStore target = newMeta();
    MetadataRecovery recovery = recovery(target);
    MetadataRecovery.Plan plan = threads.await(recovery.plan(), PATIENCE).orElseThrow();
    CompletableFuture<?> applied = recovery.apply(plan);
    threads.advance(Duration.ofSeconds(3));
    objects.delete(CheckpointObjects.CHALLENGE); // As a coordinator that has regained the bucket.

    assertThatThrownBy(() -> threads.await(applied, PATIENCE))
        .hasMessageContaining("still running");
    assertThat(threads.await(target.range(KeyRange.ALL)).entries()).isEmpty();
  }
}
