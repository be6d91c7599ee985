package io.elanus.engine.log.object;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.testkit.TestThreads;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/// Tests the budget, outages and damage in virtual time. Each log has a backend of its own, as
/// separate processes do.
class ObjectWalTest {
  private static final PChannel CHANNEL = PChannel.of("dml", 0);
  private static final int RATE = 20;

  private final TestThreads threads = new TestThreads();
  private final ObjectStore objects = new MemoryObjectStore();
  private final MetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
  private final LogDirectory directory = new LogDirectory(objects, CHANNEL);
  private final List<String> uploads = new ArrayList<>();
  private final List<String> downloads = new ArrayList<>();
  private BiConsumer<String, Runnable> onPut = (_, put) -> put.run();
  private boolean isMetaDown;

  private ObjectWal process() {
    ObjectStore store =
        InterceptedStore.of(
            objects,
            (key, put) -> {
              uploads.add(key);
              onPut.accept(key, put);
            },
            downloads::add);
    MetaStore connection =
        (MetaStore)
            Proxy.newProxyInstance(
                MetaStore.class.getClassLoader(),
                new Class<?>[] {MetaStore.class},
                (_, method, arguments) ->
                    isMetaDown
                        ? CompletableFuture.failedFuture(InterceptedStore.timeout())
                        : method.invoke(meta, arguments));
    return new ObjectWal(store, connection, threads, new ObjectWalConfig(RATE));
  }

  private <T> T await(CompletableFuture<T> future) {
    return threads.await(future, Duration.ofMinutes(1));
  }

  private WalLog open(long term) {
    return await(process().open(CHANNEL, term, WalOpenOptions.DEFAULT));
  }

  private static CompletableFuture<List<MessageId>> append(WalLog log, String text) {
    return log.appendBytes(List.of(text.getBytes(UTF_8)));
  }

  /// Writes one object per string.
  private WalLog write(WalLog log, String... texts) {
    List.of(texts).forEach(text -> await(append(log, text)));
    return log;
  }

  private static List<String> read(WalLog log) {
    List<String> texts = new ArrayList<>();
    try (WalReader reader = log.read(MessageId.NONE)) {
      for (List<WalRecord> batch = reader.readBatch(1); !batch.isEmpty(); ) {
        batch.forEach(record -> texts.add(new String(record.payload(), UTF_8)));
        batch = reader.readBatch(1 << 20);
      }
    }
    return texts;
  }

  private static void assertFails(ThrowingCallable call, ErrorCode code) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  /// Fails the uploads of one object, and returns them.
  private List<Runnable> holdBack(long sequence, long epoch) {
    List<Runnable> held = new ArrayList<>();
    onPut =
        (key, put) -> {
          if (key.equals(directory.keyOf(sequence, epoch))) {
            held.add(put);
            throw InterceptedStore.timeout();
          }
          put.run();
        };
    return held;
  }

  @Test
  void idleLogWritesNothing() {
    WalLog log = write(open(1), "a");
    uploads.clear();

    await(log.persistHighWater());
    await(log.truncate(log.lastId().next()));
    threads.advance(Duration.ofHours(1));

    assertThat(uploads).isEmpty();
  }

  @Test
  void logsOfAProcessShareTheBudget() {
    ObjectWal process = process();
    List<WalLog> logs = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      logs.add(await(process.open(PChannel.of("dml", i), 1, WalOpenOptions.DEFAULT)));
    }
    uploads.clear();
    List<CompletableFuture<?>> acks = new ArrayList<>();

    for (int ms = 0; ms < 10_000; ms += 5) {
      logs.forEach(log -> acks.add(append(log, "x")));
      threads.advance(Duration.ofMillis(5));
    }

    assertThat(uploads).hasSizeBetween(10 * RATE, 11 * RATE);
    threads.advance(Duration.ofMillis(logs.size() * 1000L / RATE + 1));
    assertThat(acks).allMatch(ack -> ack.state() == CompletableFuture.State.SUCCESS);
    assertThat(logs).allMatch(log -> read(log).size() == 2000);
  }

  @Test
  void largeAppendsNeedNoBudgetAndAreSplit() {
    WalLog log = open(1);
    List<byte[]> batch = List.of(new byte[5 << 20], new byte[5 << 20], new byte[5 << 20]);
    for (int i = 0; i < RATE; i++) {
      threads.await(append(log, "small"));
    }
    uploads.clear();

    threads.await(log.appendBytes(batch)); // Time stands still, so the budget stays used up.

    assertThat(uploads).hasSize(2);
  }

  @Test
  void appendWithMoreRecordsThanAnObjectHoldsKeepsItsOrder() {
    WalLog log = open(1);
    List<String> texts = new ArrayList<>();
    for (int i = 0; i < LogObject.MAX_RECORDS + 10; i++) {
      texts.add(Integer.toString(i));
    }

    var ids = await(log.appendBytes(texts.stream().map(text -> text.getBytes(UTF_8)).toList()));

    assertThat(ids).isSorted();
    assertThat(open(2).lastId()).isEqualTo(ids.getLast());
    assertThat(read(log)).isEqualTo(texts);
  }

  @Test
  void appendWaitsOutAnOutageOfEitherStore() {
    WalLog log = write(open(1), "a");
    holdBack(1, 1);
    var second = append(log, "b");
    threads.pump();
    var third = append(log, "c");

    threads.advance(Duration.ofMinutes(5));
    isMetaDown = true;
    onPut = (_, put) -> put.run();
    threads.advance(Duration.ofMinutes(5));
    assertThat(List.of(second, third)).noneMatch(CompletableFuture::isDone);
    assertThat(read(log)).containsExactly("a");
    isMetaDown = false;

    await(third);
    assertThat(read(open(2))).containsExactly("a", "b", "c");
  }

  @Test
  void objectsAfterAGapAndLateObjectsNeverJoinTheLog() {
    WalLog old = write(open(1), "a");
    List<Runnable> held = holdBack(1, 1);
    var late = append(old, "late");
    threads.pump();
    var beyond = append(old, "beyond the gap");
    threads.pump();

    assertThat(read(open(2))).containsExactly("a");
    assertFails(() -> await(late), ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertFails(() -> await(beyond), ErrorCode.CHANNEL_NOT_AVAILABLE);
    held.getFirst().run();

    assertThat(read(write(open(3), "b"))).containsExactly("a", "b");
    threads.advance(Duration.ofMinutes(1));
    assertThat(objects.list("wal/")).as("two records, a manifest and a marker").hasSize(4);
  }

  @Test
  void writerThatIsFencedAfterItsUploadAcknowledgesNothing() {
    WalLog old = open(1);
    WalLog successor = open(2);

    assertFails(() -> await(append(old, "stored")), ErrorCode.CHANNEL_NOT_AVAILABLE);

    assertThat(read(write(successor, "b"))).containsExactly("b");
  }

  @Test
  void manifestOfAnOvertakenOpenerIsIgnored() {
    write(open(1), "a");
    List<Runnable> held = new ArrayList<>();
    onPut =
        (_, put) -> {
          held.add(put);
          throw InterceptedStore.timeout();
        };
    assertFails(() -> open(2), ErrorCode.IO_FAILED);
    onPut = (_, put) -> put.run();
    write(open(3), "b");

    held.getFirst().run();

    assertThat(read(open(4))).containsExactly("a", "b");
  }

  @Test
  void earlierCopyOfTheMetadataLosesNoRecord() {
    write(open(1), "a");
    String key = "wal/fence/" + CHANNEL.name();
    byte[] copy = await(meta.get(key)).orElseThrow().value();
    write(open(2), "b");
    write(open(3), "c");

    await(meta.txn(Txn.put(key, copy)));

    assertFails(() -> open(2), ErrorCode.CHANNEL_NOT_AVAILABLE);
    assertThat(read(write(open(3), "d"))).containsExactly("a", "b", "c", "d");
  }

  /// Opens the log as a recovery does, with a fence in an empty metadata store.
  private WalLog recover(long term) {
    MetaStore empty = new MemoryMetaStore(threads.clock(), threads.timers());
    return await(
        new ObjectWal(objects, empty, threads, new ObjectWalConfig(RATE))
            .open(CHANNEL, term, WalOpenOptions.DEFAULT));
  }

  @Test
  void writerWhoseMetadataWasReplacedNeitherAcknowledgesNorReopens() {
    WalLog old = write(open(1), "a");
    List<Runnable> held = holdBack(1, 1);
    var pending = append(old, "during the outage");
    threads.pump();
    WalLog recovered = write(recover(1_000), "b");
    threads.advance(EpochLease.DURATION);

    onPut = (_, put) -> put.run();

    assertThat(held).isNotEmpty();
    assertFails(() -> await(pending), ErrorCode.CHANNEL_NOT_AVAILABLE);
    for (int term = 2; term < 6; term++) {
      long next = term;
      assertFails(() -> open(next), ErrorCode.CHANNEL_NOT_AVAILABLE);
    }
    threads.advance(EpochLease.DURATION);
    write(recovered, "c");
    assertThat(read(recover(2_000))).containsExactly("a", "b", "c");
  }

  @Test
  void idleWriterWhoseMetadataWasReplacedAcknowledgesNothing() {
    WalLog old = write(open(1), "a");
    threads.advance(EpochLease.DURATION);
    recover(1_000);

    assertFails(() -> await(append(old, "lost")), ErrorCode.CHANNEL_NOT_AVAILABLE);
  }

  @Test
  void packingDownloadsNoObjectThatWasJustUploaded() {
    WalLog log = open(1);
    downloads.clear();

    writeNumbers(log, 0, 100);

    assertThat(packs()).hasSize(3);
    assertThat(downloads).isEmpty();
  }

  @Test
  void longLogIsRecoveredAndTruncatedByPages() {
    WalLog log = open(1);
    for (int i = 0; i < 12_000; i++) {
      await(append(log, "r" + i));
    }

    WalLog reopened = open(2);
    await(reopened.truncate(LogObject.idOf(1_500, 0)));

    assertThat(reopened.lastId()).isEqualTo(log.lastId());
    assertThat(read(reopened)).hasSize(10_500).startsWith("r1500").endsWith("r11999");
    assertThat(objects.list("wal/"))
        .filteredOn(object -> !object.key().matches(".*/(packs|pages)/.*"))
        .hasSize(10_501);
    assertThat(directory.listPacks(directory.readManifest()))
        .hasSameSizeAs(packs())
        .allMatch(pack -> pack.last() >= 1_500);
  }

  private List<ObjectStat> packs() {
    return objects.list("wal/" + CHANNEL.name() + "/packs/");
  }

  /// Writes one object for each number, waits for their packs, and returns the records.
  private List<String> writeNumbers(WalLog log, int from, int to) {
    List<String> texts = IntStream.range(from, to).mapToObj(Integer::toString).toList();
    write(log, texts.toArray(String[]::new));
    threads.advance(Duration.ofSeconds(1));
    return texts;
  }

  @Test
  void replaysOfATakeoverShareAFewDownloads() {
    List<String> written = writeNumbers(open(1), 0, 2_121);
    WalLog log = open(2);
    downloads.clear();

    for (int reader = 0; reader < 10; reader++) {
      assertThat(read(log)).isEqualTo(written);
    }

    assertThat(packs()).hasSize(4);
    assertThat(downloads).hasSize(4 + 9);
    assertThat(log.downloadsFrom(MessageId.NONE)).isEqualTo(4 + 9);
    assertThat(log.downloadsFrom(LogObject.idOf(2_050, 0))).isEqualTo(2 + 9);
    assertThat(log.downloadsFrom(log.lastId().next())).isZero();
    assertThat(log.positionWithin(2 + 9)).isEqualTo(LogObject.idOf(2_048, 0));
    assertThat(log.positionWithin(4 + 9)).isEqualTo(MessageId.NONE);
  }

  @Test
  void readerStartsAtAnyRecordOfAPackThatSpansWriters() {
    List<MessageId> ids = new ArrayList<>();
    for (int term = 1; term <= 4; term++) {
      WalLog log = open(term);
      for (int i = 0; i < 10; i++) {
        ids.addAll(await(log.appendBytes(List.of(new byte[i], new byte[term]))));
      }
      threads.advance(Duration.ofSeconds(1));
    }
    WalLog log = open(5);

    assertThat(packs()).hasSize(1);
    for (int i = 0; i < ids.size(); i++) {
      try (WalReader reader = log.read(ids.get(i))) {
        assertThat(reader.readBatch(1 << 20).getFirst().id()).isEqualTo(ids.get(i));
      }
    }
  }

  @Test
  void lostOrCorruptPackCostsOnlyDownloads() {
    List<String> written = writeNumbers(open(1), 0, 70);
    WalLog log = open(2);
    objects.put(packs().getFirst().key(), new byte[100]);
    objects.delete(packs().getLast().key());

    assertThat(read(log)).isEqualTo(written);
    assertThat(log.downloadsFrom(MessageId.NONE)).isEqualTo(70);
  }

  @Test
  void packOfObjectsThatTheLogHasLostIsIgnored() {
    List<String> kept = new ArrayList<>(writeNumbers(open(1), 0, 32).subList(0, 31));
    String key = packs().getFirst().key();
    byte[] pack = objects.get(key);
    objects.delete(directory.keyOf(31, 1));
    onPut =
        (uploaded, put) -> {
          if (uploaded.contains("/packs/")) {
            throw InterceptedStore.timeout();
          }
          put.run();
        };
    kept.addAll(writeNumbers(open(2), 100, 102));
    objects.put(key, pack);

    assertThat(read(open(3))).isEqualTo(kept);
  }

  @Test
  void largeObjectsAreNeitherPackedNorDownloaded() {
    WalLog log = open(1);
    downloads.clear();
    for (int i = 0; i < 40; i++) {
      await(log.appendBytes(List.of(new byte[200 << 10])));
    }
    threads.advance(Duration.ofSeconds(1));

    assertThat(packs()).isEmpty();
    assertThat(downloads).isEmpty();
  }

  /// Makes each upload take `duration`. Nested uploads stand for those that run beside it.
  private void slowDown(Duration duration) {
    onPut =
        (_, put) -> {
          threads.advance(duration);
          put.run();
        };
    uploads.clear();
  }

  @Test
  void slowUploadIsHedgedOnceAndOnlyIfItIsSmall() {
    WalLog log = write(open(1), "a");

    slowDown(Duration.ofSeconds(20));
    await(append(log, "b"));
    assertThat(uploads).hasSize(2);

    WalLog other = await(process().open(PChannel.of("dml", 1), 1, WalOpenOptions.DEFAULT));
    uploads.clear();
    await(other.appendBytes(List.of(new byte[1 << 20])));
    assertThat(uploads).hasSize(1);
  }

  @Test
  void uploadsAreNotHedgedWhileAllAreSlow() {
    WalLog log = open(1);
    slowDown(Duration.ofSeconds(3));
    write(log, "a", "b");
    uploads.clear();

    write(log, "c", "d", "e");

    assertThat(uploads).hasSize(3);
  }

  @Test
  void lostObjectIsReportedAndCanBeBroughtBack() {
    write(open(1), "a", "b", "c");
    String key = directory.keyOf(1, 1);
    byte[] content = objects.get(key);
    objects.delete(key);

    WalLog log = open(2);

    assertThatThrownBy(() -> read(log)).hasMessageContaining(key + " is missing");
    objects.put(key, content);
    assertThat(read(log)).containsExactly("a", "b", "c");
  }

  @Test
  void logThatEndsBeforeTheHighWaterMarkIsLeftAsItIs() {
    WalOpenOptions checkpoint = new WalOpenOptions(write(open(1), "a", "b").lastId());
    String key = directory.keyOf(1, 1);
    byte[] content = objects.get(key);
    objects.delete(key);

    assertFails(() -> await(process().open(CHANNEL, 2, checkpoint)), ErrorCode.DATA_INTEGRITY);

    objects.put(key, content);
    assertThat(read(await(process().open(CHANNEL, 3, checkpoint)))).containsExactly("a", "b");
  }

  @Test
  void lostManifestIsNotTakenForANewLog() {
    write(open(1), "a");
    objects.deleteAll("wal/" + CHANNEL.name() + "/manifests/");

    assertFails(() -> open(2), ErrorCode.DATA_INTEGRITY);
  }

  @Test
  void detectsEveryFlippedByteAndAMisplacedObject() {
    write(open(1), "a", "b");
    threads.pump();
    for (ObjectStat object : objects.list("wal/")) {
      byte[] content = objects.get(object.key());
      for (int i = 0; i < content.length; i++) {
        byte[] damaged = content.clone();
        damaged[i] ^= 1;
        objects.put(object.key(), damaged);
        assertFails(this::readStored, ErrorCode.DATA_INTEGRITY);
      }
      objects.put(object.key(), content);
    }
    readStored();

    objects.put(directory.keyOf(0, 1), objects.get(directory.keyOf(1, 1)));
    assertFails(this::readStored, ErrorCode.DATA_INTEGRITY);
  }

  private void readStored() {
    directory.readManifest();
    directory.read(0, 1);
    directory.read(1, 1);
  }

  @Test
  void readerOfAFencedLogSeesATruncationRatherThanALoss() {
    WalLog old = write(open(1), "a", "b");
    WalLog successor = open(2);

    await(successor.truncate(successor.lastId()));

    assertFails(() -> read(old), ErrorCode.IO_KEY_NOT_FOUND);
  }

  @Test
  void shutdownFailsAppendsThatCannotComplete() {
    ObjectWal process = process();
    WalLog log = await(process.open(CHANNEL, 1, WalOpenOptions.DEFAULT));
    holdBack(0, 1);
    var stuck = append(log, "a");

    await(process.drain());

    assertFails(() -> await(stuck), ErrorCode.CHANNEL_NOT_AVAILABLE);
  }
}
