package io.elanus.engine.storage.meta.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.StoreHealth;
import io.elanus.base.loop.SystemThreads;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.PersistentMetaStoreContract;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteOptions;

/// Runs the store contract and tests recovery, corruption detection and concurrent updates.
class RocksMetaStoreTest extends PersistentMetaStoreContract {
  @TempDir Path directory;

  @Override
  protected MetaStore open() {
    return RocksMetaStore.open(directory.resolve("meta"), threads);
  }

  private List<Path> logs() throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve("meta/rocks"))) {
      return files.filter(file -> file.toString().endsWith(".log")).sorted().toList();
    }
  }

  private void fill(int count) {
    for (int i = 0; i < count; i++) {
      await(store.txn(Txn.put("key" + i, bytes("some value that makes the record longer"))));
    }
  }

  /// Asserts that opening fails. Tests call this twice, because a failed open must not erase the
  /// evidence.
  private void assertCorrupt() {
    assertThatThrownBy(this::open)
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY))
        .hasMessageContaining("meta")
        .hasMessageContaining("restore");
  }

  /// Reopens the store with a small memtable and moves its directory away. Writes until RocksDB
  /// fails to create its next log file, and returns the number of acknowledged writes.
  private int writeUntilFailure(StoreHealth health) throws IOException {
    store.close();
    RocksOptions small = new RocksOptions(64 << 10, 1 << 20, 64, 100);
    store = RocksMetaStore.open(directory.resolve("meta"), threads, small, health);
    Files.move(directory.resolve("meta"), directory.resolve("away"));
    for (int i = 0; i < 1000; i++) {
      CompletableFuture<TxnResult> write = store.txn(Txn.put("key" + i, new byte[16 << 10]));
      threads.pump();
      if (write.isCompletedExceptionally()) {
        return i;
      }
    }
    throw new AssertionError("no write has failed");
  }

  @Test
  void reopensWhenTheDiskWorksAgain() throws IOException {
    StoreHealth health = new StoreHealth("store", threads.clock());
    int acknowledged = writeUntilFailure(health);
    threads.advance(Duration.ofSeconds(15));
    assertThat(health.problem()).isPresent();
    assertThat(await(store.get("key0"))).isPresent();

    Files.move(directory.resolve("away"), directory.resolve("meta"));
    threads.advance(Duration.ofSeconds(60));

    assertThat(health.problem()).isEmpty();
    long revision = put("later", "1").revision();
    store.close();
    store = open();
    assertThat(keys(KeyRange.ALL)).hasSize(acknowledged + 2);
    assertThat(get("later").modRevision()).isEqualTo(revision).isEqualTo(acknowledged + 2);
  }

  @Test
  void givesUpOnLastingError() throws IOException {
    // The error's message contains this path, which must not pass for a full disk.
    store.close();
    directory = directory.resolve("No space left on device");
    StoreHealth health = new StoreHealth("store", threads.clock());
    writeUntilFailure(health);

    threads.advance(Duration.ofSeconds(21));

    assertThat(health.permanentFailure()).isDone();
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void waitsIndefinitelyForFullDisk() throws IOException {
    StoreHealth health = new StoreHealth("store", threads.clock());
    writeUntilFailure(health);
    // This file system has no free space.
    Files.createSymbolicLink(directory.resolve("meta"), Path.of("/proc"));

    threads.advance(Duration.ofMinutes(2));

    assertThat(health.problem()).isPresent();
    assertThat(health.permanentFailure()).isNotDone();
    Files.delete(directory.resolve("meta"));
  }

  @Test
  void detectsTruncatedLog() throws IOException {
    fill(20);
    store.close();
    Path log = logs().getLast();
    byte[] content = Files.readAllBytes(log);
    Files.write(log, Arrays.copyOf(content, content.length - 10));

    assertCorrupt();
    assertCorrupt();
  }

  private void closeWithFormatVersion(long version) throws RocksDBException {
    store.close();
    byte[] value = ByteBuffer.allocate(8).order(ByteOrder.LITTLE_ENDIAN).putLong(version).array();
    try (Options options = new Options();
        WriteOptions sync = new WriteOptions().setSync(true);
        RocksDB db = RocksDB.open(options, directory.resolve("meta/rocks").toString())) {
      db.put(sync, "m/format".getBytes(StandardCharsets.US_ASCII), value);
    }
  }

  @Test
  void rejectsInvalidFormatVersionUntilACopyIsRestored() throws Exception {
    put("kept", "value");
    store.close();
    Path meta = directory.resolve("meta");
    Path copy = directory.resolve("copy");
    try (Stream<Path> files = Files.walk(meta)) {
      for (Path file : files.toList()) {
        Files.copy(file, copy.resolve(meta.relativize(file)));
      }
    }
    store = open();
    closeWithFormatVersion(0);
    assertCorrupt();

    Files.move(meta, directory.resolve("damaged"));
    Files.move(copy, meta);
    store = open();
    assertThat(await(store.get("kept"))).isPresent();
  }

  @Test
  void rejectsNewerFormatVersion() throws RocksDBException {
    closeWithFormatVersion(3);

    assertThatThrownBy(this::open)
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.OPERATION_UNSUPPORTED);
              assertThat(e.isRetriable()).isFalse();
            })
        .hasMessageContainingAll(
            directory.resolve("meta").toString(),
            "format version 3",
            "reads up to 1",
            "start it with the newer version");
  }

  @Test
  void detectsBitFlipInLog() throws IOException {
    fill(20);
    store.close();
    Path log = logs().getLast();
    byte[] content = Files.readAllBytes(log);
    content[content.length / 2] ^= 1;
    Files.write(log, content);

    assertCorrupt();
    assertCorrupt();
  }

  @ParameterizedTest
  @CsvSource({"CURRENT", "MANIFEST"})
  void detectsGarbageInAFileThatDescribesTheDatabase(String prefix) throws IOException {
    fill(1);
    store.close();
    try (Stream<Path> files = Files.list(directory.resolve("meta/rocks"))) {
      for (Path file : files.filter(each -> each.toString().contains("/" + prefix)).toList()) {
        Files.writeString(file, "garbage".repeat(10));
      }
    }

    assertCorrupt();
  }

  @Test
  void directoryNameDoesNotMakeAnErrorACorruption() {
    Path meta = directory.resolve("corruption");
    try (MetaStore _ = RocksMetaStore.open(meta, threads)) {
      assertThatThrownBy(() -> RocksMetaStore.open(meta, threads))
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED));
    }
  }

  /// Leaves three log files, each of which has keys that the later ones do not overwrite.
  private void fillThreeLogs() {
    for (int i = 0; i < 3; i++) {
      store = i == 0 ? store : open();
      put("log" + i, "value");
      store.close();
    }
  }

  @ParameterizedTest
  @CsvSource({"0", "1"})
  void detectsMissingOlderLogUntilItIsPutBack(int index) throws Exception {
    fillThreeLogs();
    Path log = logs().get(index);

    Path moved = Files.move(log, directory.resolve("moved"));

    assertCorrupt();
    assertCorrupt();

    Files.move(moved, log);
    store = open();
    assertThat(keys(KeyRange.ALL)).containsExactly("log0", "log1", "log2");
  }

  @ParameterizedTest
  @CsvSource({"rocks, true", "rocks/CURRENT, true", "rocks/CURRENT, false"})
  void createsNoDatabaseInPlaceOfAnIncompleteOne(String name, boolean hasMark) throws IOException {
    fillThreeLogs();
    Path missing = directory.resolve("meta").resolve(name);
    Path moved = Files.move(missing, directory.resolve("moved"));
    if (!hasMark) {
      Files.delete(directory.resolve("meta/revision.mark"));
    }

    assertCorrupt();

    Files.move(moved, missing);
    store = open();
    assertThat(keys(KeyRange.ALL)).containsExactly("log0", "log1", "log2");
  }

  @Test
  void lossOfTheCurrentFileCanBeAccepted() throws IOException {
    fillThreeLogs();
    Files.delete(directory.resolve("meta/rocks/CURRENT"));

    RocksMetaStore.acceptLoss(directory.resolve("meta"));

    store = open();
    put("after", "value");
    assertThat(keys(KeyRange.ALL)).contains("after");
  }

  /// The 20 restarts include one that flushes the logs.
  @Test
  void opensAfterTornWritesAndFlushes() throws Exception {
    for (int i = 0; i < 20; i++) {
      put("kept" + i, "value");
      put("torn", "value");
      store.close();
      byte[] content = Files.readAllBytes(logs().getLast());
      if (i % 2 == 0) {
        content[content.length - 10] ^= 1;
      }
      Files.write(logs().getLast(), Arrays.copyOf(content, content.length - i % 2));
      Files.delete(directory.resolve("meta/revision.mark"));
      store = open();
    }

    assertThat(keys(KeyRange.ALL)).hasSize(20);
  }

  @Test
  void opensWithTheRemainingEntriesOnceTheLossIsAccepted() throws IOException {
    fillThreeLogs();
    Files.delete(logs().get(1));

    RocksMetaStore.acceptLoss(directory.resolve("meta"));

    store = open();
    assertThat(keys(KeyRange.ALL)).contains("log0").doesNotContain("log1");
  }

  @Test
  void ignoresTornTail() throws IOException {
    fill(5);
    store.close();
    Path log = logs().getLast();
    byte[] content = Files.readAllBytes(log);
    byte[] longer = Arrays.copyOf(content, content.length + 40);
    Arrays.fill(longer, content.length, longer.length, (byte) 0x5A);
    Files.write(log, longer);

    store = open();

    assertThat(await(store.range(KeyRange.ALL)).entries()).hasSize(5);
  }

  @Test
  void rejectsDirectoryInUse() {
    assertThatThrownBy(this::open)
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED));
  }

  @Test
  void logCountStaysBoundedAcrossRestarts() throws IOException {
    for (int i = 0; i < 40; i++) {
      fill(1);
      store.close();
      store = open();
    }

    // Opening flushes the logs once there are 16.
    assertThat(logs()).hasSizeLessThan(20);
    assertThat(await(store.range(KeyRange.ALL)).entries()).hasSize(1);
  }

  @Test
  void concurrentCompareAndSetsLoseNoUpdate() throws Exception {
    store.close();
    try (SystemThreads real = new SystemThreads("t", (_, fault) -> fault.printStackTrace());
        MetaStore shared = RocksMetaStore.open(directory.resolve("shared"), real);
        ExecutorService pool = Executors.newFixedThreadPool(4)) {
      Callable<Integer> adder =
          () -> {
            for (int done = 0; done < 50; ) {
              done += increment(shared) ? 1 : 0;
            }
            return 50;
          };
      List<Callable<Integer>> adders = new ArrayList<>(List.of(adder, adder, adder, adder));
      for (Future<Integer> result : pool.invokeAll(adders)) {
        assertThat(result.get()).isEqualTo(50);
      }
      assertThat(shared.get("counter").get().orElseThrow().value()[0] & 0xFF).isEqualTo(200);
    }
  }

  private static boolean increment(MetaStore shared) throws Exception {
    Optional<KeyValue> current = shared.get("counter").get();
    byte[] next = {(byte) (current.isEmpty() ? 1 : current.get().value()[0] + 1)};
    Txn.Builder txn = Txn.builder().put("counter", next);
    if (current.isEmpty()) {
      txn.ifAbsent("counter");
    } else {
      txn.ifModRevision("counter", current.get().modRevision());
    }
    TxnResult result = shared.txn(txn.build()).get();
    return result.succeeded();
  }

  @Test
  void leasesEndWithTheProcess() {
    LeaseId lease = await(store.grantLease(leaseTtl()));
    await(
        store.txn(
            Txn.builder().put("l/1", bytes("1"), lease).put("l/2", bytes("1"), lease).build()));
    long last = put("l/2", "free").revision();

    store.close();
    store = open();

    assertThat(keys(KeyRange.ALL)).containsExactly("l/2");
    assertThat(put("z", "1").revision()).isGreaterThan(last);
  }
}
