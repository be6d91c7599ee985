package io.elanus.it;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.common.upgrade.ClusterConversion;
import io.elanus.common.upgrade.Conversion;
import io.elanus.common.upgrade.ConvertingStore;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.segment.format.ChecksumVerifier;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier.Format;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Interrupts and disturbs the conversion of the golden data directories, on copies in memory.
/// [OldDataDirectoryIT] checks what a server then reads.
@Tag("full")
class ConversionIT {
  private static final Set<String> WRITES =
      Set.of("put", "delete", "deleteAll", "deleteListed", "txn", "write");

  @AutoClose
  private final Threads threads =
      new SystemThreads(
          "test",
          (component, fault) -> {
            throw new AssertionError(component, fault);
          });

  @TempDir Path data;
  private List<KeyValue> oldEntries = List.of();
  private final Map<String, byte[]> oldObjects = new TreeMap<>();
  private Optional<StoreIdentity> oldWalIdentity = Optional.empty();

  /// Unlike a [DbException], it gives the conversion no chance to react.
  private static final class Killed extends RuntimeException {}

  private final class Deployment implements WalIdentity {
    final MetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
    final ObjectStore objects = new MemoryObjectStore();
    Optional<StoreIdentity> walIdentity = oldWalIdentity;

    Deployment() {
      oldEntries.forEach(entry -> meta.txn(Txn.put(entry.key(), entry.value())).join());
      oldObjects.forEach(objects::put);
    }

    @Override
    public Optional<StoreIdentity> read() {
      return walIdentity;
    }

    @Override
    public void write(StoreIdentity identity) {
      walIdentity = Optional.of(identity);
    }

    @Override
    public boolean hasLogs() {
      return true;
    }

    /// @param beforeWrite receives the first argument of each write to any store
    Conversion conversion(Consumer<Object> beforeWrite) {
      ObjectStore watched = watch(ObjectStore.class, objects, beforeWrite);
      return new Conversion(
          new Conversion.Stores(
              watch(MetaStore.class, meta, beforeWrite),
              () -> watch(WalIdentity.class, this, beforeWrite),
              () -> watched,
              new ChecksumVerifier(objects),
              "by-dev"),
          Runnable::run,
          new Rng(1));
    }

    void convert(Consumer<Object> beforeWrite) {
      Conversion conversion = conversion(beforeWrite);
      if (conversion.state() == Conversion.State.OLD) {
        conversion.prepare();
      }
      conversion.complete(List.of());
    }

    void start(boolean isCoordinator, Consumer<Object> beforeWrite) {
      new ClusterConversion(conversion(beforeWrite), threads).run(isCoordinator, Duration.ZERO);
    }

    void killIfCommitted(Object write) {
      if (state() != Conversion.State.OLD) {
        throw new Killed();
      }
    }

    Conversion.State state() {
      return conversion(_ -> {}).state();
    }

    Map<String, Object> contents() {
      Map<String, Object> contents = new TreeMap<>(Map.of("WAL", walIdentity));
      entriesOf(meta)
          .forEach(each -> contents.put("meta " + each.key(), ByteBuffer.wrap(each.value())));
      objects
          .list("")
          .forEach(each -> contents.put(each.key(), ByteBuffer.wrap(objects.get(each.key()))));
      return contents;
    }
  }

  private static <T> T watch(Class<T> type, T store, Consumer<Object> beforeWrite) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (_, method, arguments) -> {
              if (WRITES.contains(method.getName())) {
                beforeWrite.accept(arguments[0]);
              }
              try {
                return method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            }));
  }

  private static List<KeyValue> entriesOf(MetaStore meta) {
    return meta.range(KeyRange.ALL).join().entries();
  }

  private void load(String version) throws IOException {
    OldDataDirectoryIT.unzip(Path.of("src/test/golden/version-" + version + "/data.zip"), data);
    try (MetaStore meta = RocksMetaStore.openReadOnly(data.resolve("meta"), threads);
        ObjectStore objects = LocalObjectStore.openReadOnly(data.resolve("objects"));
        var wal = new EmbeddedWal(data.resolve("wal"), threads, EmbeddedWalOptions.DEFAULT)) {
      oldEntries = entriesOf(meta);
      objects.list("").forEach(each -> oldObjects.put(each.key(), objects.get(each.key())));
      oldWalIdentity = wal.identity("").read();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"1-compound", "4"})
  void killBeforeAnyWriteKeepsTheOldDataOrLetsTheConversionResume(String version)
      throws IOException {
    load(version);
    // Their deletions would be most of the writes, and are all alike.
    oldObjects.keySet().stream()
        .filter(key -> key.startsWith("indexes/"))
        .skip(2)
        .toList()
        .forEach(oldObjects::remove);
    Deployment reference = new Deployment();
    Map<String, Object> old = reference.contents();
    int[] writes = {0};
    reference.convert(_ -> writes[0]++);
    Map<String, Object> converted = reference.contents();
    assertThat(converted.keySet()).noneMatch(key -> key.contains("conversion"));

    for (int survived = 0; survived < writes[0]; survived++) {
      Deployment killed = new Deployment();
      int[] left = {survived};
      Consumer<Object> kill =
          _ -> {
            if (left[0]-- <= 0) {
              throw new Killed();
            }
          };
      assertThatThrownBy(() -> killed.convert(kill)).isInstanceOf(RuntimeException.class);
      assertThat(killed.state()).isNotEqualTo(Conversion.State.CURRENT);
      if (killed.state() == Conversion.State.OLD) {
        assertThat(killed.contents().entrySet().containsAll(old.entrySet())).isTrue();
      }
      killed.convert(_ -> {});
      assertThat(killed.contents()).as("killed after %d writes", survived).isEqualTo(converted);
    }
  }

  @Test
  void storesOfAnotherDeploymentAreNotConverted() throws IOException {
    load("3");
    Deployment deployment = new Deployment();
    deployment.objects.put("store-identity", "0123456789abcdef-1".getBytes(UTF_8));
    Map<String, Object> before = deployment.contents();

    assertThatThrownBy(() -> deployment.convert(_ -> {}))
        .hasMessageContainingAll("the object store and the metadata", "unchanged");

    assertThat(deployment.contents()).isEqualTo(before);
  }

  @Test
  void clusterIsConvertedOnlyByACoordinatorAndAfterTheOldProcessesHaveStopped() throws IOException {
    load("4");
    Deployment cluster = new Deployment();
    Map<String, Object> old = cluster.contents();
    LeaseId session = cluster.meta.grantLease(Duration.ofHours(1)).join();
    cluster.meta.txn(Txn.builder().put("session/node/1", new byte[0], session).build()).join();

    assertThatThrownBy(() -> cluster.start(true, _ -> {})).hasMessageContaining("stop all of them");
    cluster.meta.revokeLease(session).join();
    assertThatThrownBy(() -> cluster.start(false, _ -> {}))
        .hasMessageContaining("start a coordinator");
    assertThat(cluster.contents()).isEqualTo(old);

    cluster.start(true, _ -> {});
    cluster.start(false, _ -> {});
    assertThat(cluster.state()).isEqualTo(Conversion.State.CURRENT);
  }

  @Test
  void oldProcessThatStartsBeforeTheCommitPreventsIt() throws IOException {
    load("4");
    Deployment cluster = new Deployment();
    Map<String, Object> old = cluster.contents();
    Consumer<Object> startOldProcess =
        key -> {
          if (key instanceof String name && name.endsWith("/plan")) {
            cluster.meta.txn(Txn.put("session/id-allocation", new byte[0])).join();
          }
        };

    assertThatThrownBy(() -> cluster.start(true, startOldProcess))
        .hasMessageContaining("another process has begun");

    assertThat(cluster.contents()).containsAllEntriesOf(old);
  }

  @Test
  void concurrentCoordinatorsConvertOnce() throws IOException {
    load("4");
    Deployment reference = new Deployment();
    reference.convert(_ -> {});
    Deployment cluster = new Deployment();
    Runnable start =
        () ->
            new ClusterConversion(cluster.conversion(_ -> {}), threads)
                .run(/* converts= */ true, Duration.ofMinutes(1));

    CompletableFuture<Void> other = CompletableFuture.runAsync(start, threads.blocking("other"));
    start.run();
    other.join();

    assertThat(cluster.contents()).isEqualTo(reference.contents());
  }

  @ParameterizedTest
  @CsvSource({"true,true", "true,false", "false,true", "false,false"})
  void coordinatorThatLostTheLockLeavesTheWorkOfItsSuccessorAlone(
      boolean writeFails, boolean successorIsKilled) throws IOException {
    load("1");
    Deployment reference = new Deployment();
    int[] writes = {0};
    reference.start(true, _ -> writes[0] += reference.state() == Conversion.State.OLD ? 1 : 0);
    Map<String, Object> converted = reference.contents();
    assertThat(converted.keySet()).noneMatch(key -> key.contains("conversion"));

    // The first write takes the lock, and the last two are the plan and the commit.
    for (int survived : List.of(1, writes[0] / 2, writes[0] - 2, writes[0] - 1)) {
      Deployment cluster = new Deployment();
      int[] left = {survived};
      Consumer<Object> overtake =
          _ -> {
            if (left[0]-- != 0) {
              return;
            }
            KeyValue lock = cluster.meta.get("store/conversion-lock").join().orElseThrow();
            cluster.meta.revokeLease(lock.lease()).join();
            if (successorIsKilled) {
              assertThatThrownBy(() -> cluster.start(true, cluster::killIfCommitted))
                  .isInstanceOf(Killed.class);
            } else {
              cluster.start(true, _ -> {});
            }
            if (writeFails) {
              throw DbException.withExactMessage(ErrorCode.IO_FAILED, "timed out");
            }
          };
      try {
        cluster.start(true, overtake);
      } catch (DbException e) {
        assertThat(e).hasMessageNotContaining("unchanged");
      }

      assertThat(cluster.state())
          .isEqualTo(successorIsKilled ? Conversion.State.APPLYING : Conversion.State.CURRENT);
      cluster.start(true, _ -> {});
      assertThat(cluster.contents()).as("overtaken after %d writes", survived).isEqualTo(converted);
    }
  }

  /// The first builds with cluster version 11 gave a cluster the layout of a data directory.
  @Test
  void clusterFinishesACommitThatNamesNoAttemptAndDeletesTheOtherAttempts() throws IOException {
    load("1");
    Deployment reference = new Deployment();
    reference.convert(_ -> {});
    Deployment cluster = new Deployment();
    assertThatThrownBy(() -> cluster.convert(cluster::killIfCommitted)).isInstanceOf(Killed.class);
    assertThat(cluster.contents())
        .containsEntry("meta store/conversion", ByteBuffer.wrap("APPLYING".getBytes(UTF_8)))
        .containsKey(".conversion/plan");
    assertThat(cluster.objects.list(".conversion/objects/segments/")).isNotEmpty();
    cluster.objects.put(".conversion/7/objects/segments/abandoned", new byte[1]);

    cluster.start(true, _ -> {});

    assertThat(cluster.contents()).isEqualTo(reference.contents());
  }

  /// A backup has the segments that its server had, which may be older than that.
  @ParameterizedTest
  @ValueSource(strings = {"1", "1-compound", "4"})
  void viewShowsTheSegmentsThatAConversionWrites(String version) throws IOException {
    load(version);
    Deployment converted = new Deployment();
    converted.convert(_ -> {});
    ObjectStore view = new ConvertingStore(new Deployment().objects);

    List<ObjectStat> objects = converted.objects.list("segments/");
    assertThat(objects).isNotEmpty();
    for (ObjectStat object : objects) {
      String path = object.key().substring(0, object.key().lastIndexOf('/'));
      new ChecksumVerifier(view).verify(Format.SEGMENT, path, null);
      assertThat(view.get(object.key())).isEqualTo(converted.objects.get(object.key()));
      assertThat(Format.SEGMENT.list(view, path))
          .extracting(ObjectStat::key)
          .containsExactly(path + "/compound", path + "/manifest");
    }
  }
}
