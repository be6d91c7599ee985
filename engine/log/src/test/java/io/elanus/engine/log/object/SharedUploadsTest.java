package io.elanus.engine.log.object;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.testkit.Seeds;
import io.elanus.testkit.TestThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/// Tests logs that share uploads, and their takeovers, in virtual time (rule W-19).
class SharedUploadsTest {
  private static final int RATE = 20;
  private static final Duration TURN = Duration.ofMillis(1000 / RATE + 1);
  private static final WalOpenOptions REPAIR =
      new WalOpenOptions(MessageId.NONE, /* isRepair= */ true);

  private final TestThreads threads = new TestThreads();
  private final MemoryObjectStore objects = new MemoryObjectStore();
  private final MetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
  private final List<String> uploads = new ArrayList<>();

  /// A backend whose requests a test can intercept.
  private final class Node {
    BiConsumer<String, Runnable> onPut = (_, put) -> put.run();
    Consumer<String> onGet = _ -> {};
    final ObjectWal wal =
        new ObjectWal(
            InterceptedStore.of(
                objects,
                (key, put) -> {
                  uploads.add(key);
                  onPut.accept(key, put);
                },
                key -> onGet.accept(key)),
            meta,
            threads,
            new ObjectWalConfig(RATE));

    WalLog open(int channel, long term, WalOpenOptions options) {
      return await(wal.open(PChannel.of("dml", channel), term, options));
    }

    WalLog open(int channel, long term) {
      return open(channel, term, WalOpenOptions.DEFAULT);
    }

    /// Opens logs, and uses up the budget's burst on a further one.
    List<WalLog> openBusy(int count, long term) {
      List<WalLog> logs = IntStream.range(0, count).mapToObj(i -> open(i, term)).toList();
      WalLog other = open(999, term);
      for (int i = 0; i < RATE; i++) {
        await(append(other, "burst"));
      }
      return logs;
    }

    void crash() {
      onPut =
          (_, _) -> {
            throw InterceptedStore.timeout();
          };
    }
  }

  private <T> T await(CompletableFuture<T> future) {
    return threads.await(future, Duration.ofMinutes(1));
  }

  private static CompletableFuture<List<MessageId>> append(WalLog log, String text) {
    return log.appendBytes(List.of(text.getBytes(UTF_8)));
  }

  /// Appends each string to all logs, with one turn of the budget.
  private void write(List<WalLog> logs, String... texts) {
    for (String text : texts) {
      var acks = logs.stream().map(log -> append(log, text)).toList();
      threads.advance(TURN);
      assertThat(acks).allMatch(ack -> ack.state() == CompletableFuture.State.SUCCESS);
    }
  }

  private static List<String> drain(WalReader reader) {
    List<String> texts = new ArrayList<>();
    for (List<WalRecord> batch = reader.readBatch(1); !batch.isEmpty(); ) {
      batch.forEach(record -> texts.add(new String(record.payload(), UTF_8)));
      batch = reader.readBatch(1 << 20);
    }
    return texts;
  }

  private static List<String> read(WalLog log) {
    try (WalReader reader = log.read(MessageId.NONE)) {
      return drain(reader);
    }
  }

  private List<String> sharedKeys() {
    return objects.list("wal/dml.shared/").stream().map(ObjectStat::key).toList();
  }

  private static void assertFails(ThrowingCallable call, ErrorCode code) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  /// Returns the number of writes that 16 serial writers on `logs` complete in 20 seconds.
  private int countWrites(List<WalLog> logs) {
    List<CompletableFuture<?>> acks = new ArrayList<>(Collections.nCopies(16, Futures.done()));
    int writes = -acks.size();
    for (int ms = 0; ms < 20_000; ms += 10) {
      for (int writer = 0; writer < acks.size(); writer++) {
        if (acks.get(writer).state() == CompletableFuture.State.SUCCESS) {
          acks.set(writer, append(logs.get(writer % logs.size()), "x"));
          writes++;
        }
      }
      threads.advance(Duration.ofMillis(10));
    }
    return writes;
  }

  @Test
  void writersOnSeveralLogsNeedFewMoreTurnsThanThoseOnOne() {
    List<WalLog> logs = new Node().openBusy(6, 1);
    int onOne = countWrites(logs.subList(0, 1));
    uploads.clear();

    int onSix = countWrites(logs);

    assertThat(onSix).isGreaterThan(onOne * 9 / 10);
    assertThat(uploads).hasSizeLessThanOrEqualTo(20 * RATE + 1);
  }

  @Test
  void sharedObjectsAreReplacedWithinSecondsAndThenNothingIsUploaded() {
    List<WalLog> logs = new Node().openBusy(3, 1);
    write(logs, "a", "b");
    assertThat(sharedKeys()).hasSize(2);

    threads.advance(Duration.ofSeconds(15));
    uploads.clear();
    threads.advance(Duration.ofHours(1));

    assertThat(sharedKeys()).isEmpty();
    assertThat(uploads).isEmpty();
    assertThat(read(new Node().open(2, 2))).containsExactly("a", "b");
  }

  @Test
  void readerFollowsAnObjectWhileItIsOpenAndAfterwards() {
    List<WalLog> logs = new Node().openBusy(2, 1);
    WalLog log = logs.getFirst();
    try (WalReader reader = log.read(MessageId.NONE)) {
      write(logs, "a", "b");
      assertThat(drain(reader)).containsExactly("a", "b");
      write(logs, "c");
      assertThat(drain(reader)).containsExactly("c");
      write(List.of(log), "completes the object");
      write(logs, "d");

      assertThat(drain(reader)).containsExactly("completes the object", "d");
      assertThat(log.lastId()).isEqualTo(LogObject.idOf(1, 0));
    }
  }

  @Test
  void successorsKeepTheAcknowledgedPartsAndTheLastOneDeletesThem() {
    Node old = new Node();
    List<WalLog> logs = old.openBusy(2, 1);
    write(logs, "a", "b");
    WalOpenOptions checkpoint = new WalOpenOptions(logs.getFirst().lastId());
    await(logs.getFirst().truncate(checkpoint.highWater()));
    old.crash();

    WalLog first = new Node().open(0, 2, checkpoint);
    threads.advance(Duration.ofMinutes(1));
    assertThat(sharedKeys()).as("the other log still needs them").hasSize(2);
    WalLog second = new Node().open(1, 2);
    threads.advance(Duration.ofMinutes(1));

    assertThat(sharedKeys()).isEmpty();
    assertThat(first.lastId()).isEqualTo(checkpoint.highWater());
    write(List.of(first, second), "c");
    assertThat(read(new Node().open(0, 3))).containsExactly("a", "b", "c");
    assertThat(read(new Node().open(1, 3))).containsExactly("a", "b", "c");
  }

  @Test
  void tailSurvivesASuccessorThatCrashesAfterItsManifest() {
    Node old = new Node();
    write(old.openBusy(2, 1), "a", "b");
    old.crash();
    Node successor = new Node();
    successor.onPut =
        (key, put) -> {
          put.run();
          if (key.contains("/manifests/")) {
            successor.crash();
          }
        };
    assertFails(() -> successor.open(0, 2), ErrorCode.IO_FAILED);
    new Node().open(1, 2);
    threads.advance(Duration.ofMinutes(1));
    assertThat(sharedKeys()).isEmpty();

    assertThat(read(new Node().open(0, 3))).containsExactly("a", "b");
  }

  @Test
  void successorFindsTheObjectThatReplacesTheSharedOnesDuringItsSearch() {
    write(new Node().openBusy(2, 1), "a", "b");
    Node successor = new Node();
    successor.onGet =
        key -> {
          if (key.contains(".shared/")) {
            new LogDirectory(objects, PChannel.of("dml", 0))
                .writeTail(
                    Manifest.NONE.continuedBy(
                        new Fence(meta, PChannel.of("dml", 0), 1, 1),
                        LogObject.idOf(0, 1),
                        /* tailSequence= */ 0,
                        List.of(UTF_8.encode("a"), UTF_8.encode("b"))));
            sharedKeys().forEach(objects::delete);
          }
        };

    assertThat(read(successor.open(0, 2))).containsExactly("a", "b");
  }

  @Test
  void fencedLogAcknowledgesNoPartAndDoesNotHoldUpTheOthers() {
    List<WalLog> logs = new Node().openBusy(2, 1);
    write(logs, "a");
    WalLog successor = new Node().open(0, 2);

    var fenced = append(logs.get(0), "late");
    var other = append(logs.get(1), "b");

    assertFails(() -> await(fenced), ErrorCode.CHANNEL_NOT_AVAILABLE);
    await(other);
    write(List.of(successor), "c");
    assertThat(read(new Node().open(0, 3))).containsExactly("a", "c");
    assertThat(read(new Node().open(1, 3))).containsExactly("a", "b");
  }

  @Test
  void logsUploadTheirOwnObjectsIfASharedUploadFails() {
    Node node = new Node();
    List<WalLog> logs = node.openBusy(2, 1);
    write(logs, "a");
    node.onPut =
        (key, put) -> {
          if (key.contains(".shared/")) {
            throw InterceptedStore.timeout();
          }
          put.run();
        };

    var acks = logs.stream().map(log -> append(log, "b")).toList();
    threads.advance(TURN.multipliedBy(3));

    assertThat(acks).allMatch(ack -> ack.state() == CompletableFuture.State.SUCCESS);
    assertThat(read(new Node().open(1, 2))).containsExactly("a", "b");
  }

  @Test
  void logsDoNotWaitForASharedUploadThatHangs() {
    Node node = new Node();
    List<WalLog> logs = node.openBusy(2, 1);
    List<CompletableFuture<?>> acks = new ArrayList<>();
    List<Boolean> doneMeanwhile = new ArrayList<>();
    node.onPut =
        (key, put) -> {
          if (key.contains(".shared/")) {
            threads.advance(Duration.ofSeconds(2));
            acks.forEach(ack -> doneMeanwhile.add(ack.isDone()));
          }
          put.run();
        };

    logs.forEach(log -> acks.add(append(log, "a")));
    await(Futures.allOf(acks));

    assertThat(doneMeanwhile).containsExactly(true, true);
    assertThat(read(new Node().open(1, 2))).containsExactly("a");
  }

  @Test
  void lostOrCorruptPartIsReportedAndARepairKeepsTheOthers() {
    Node old = new Node();
    write(old.openBusy(2, 1), "a", "b", "c");
    old.crash();
    String key = sharedKeys().get(1);

    objects.put(key, new byte[100]);
    assertFails(() -> new Node().open(0, 2), ErrorCode.DATA_INTEGRITY);
    WalLog afterCorruption = new Node().open(0, 3, REPAIR);
    objects.delete(key);
    assertThatThrownBy(() -> new Node().open(1, 2))
        .hasMessageContainingAll("wal/dml.shared/", "wal/dml_1/records/", "is missing");
    WalLog afterLoss = new Node().open(1, 3, REPAIR);

    for (WalLog repaired : List.of(afterCorruption, afterLoss)) {
      try (WalReader reader = repaired.read(MessageId.NONE)) {
        assertThat(reader.readBatch(1).getFirst().payload()).asString(UTF_8).isEqualTo("a");
        assertFails(() -> reader.readBatch(1), ErrorCode.DATA_INTEGRITY);
      }
      try (WalReader reader = repaired.read(repaired.positionAfterDamage(LogObject.idOf(0, 1)))) {
        assertThat(drain(reader)).containsExactly("c");
      }
    }
  }

  @Test
  void lostPartIsReportedAlthoughALaterObjectOfTheLogIsStored() {
    Node old = new Node();
    List<WalLog> logs = old.openBusy(2, 1);
    write(logs, "a", "b");
    String lost = sharedKeys().getLast();
    String slow = new LogDirectory(objects, PChannel.of("dml", 0)).keyOf(0, 1);
    old.onPut =
        (key, put) -> {
          if (key.equals(slow)) {
            throw InterceptedStore.timeout();
          }
          put.run();
        };
    for (List<WalLog> writers : List.of(logs.subList(0, 1), logs, logs.subList(0, 1))) {
      writers.forEach(log -> append(log, "unacknowledged").isDone());
      threads.advance(TURN);
    }
    old.crash();
    assertThat(objects.list("wal/dml_0/records/")).hasSize(1);
    objects.delete(lost);

    assertFails(() -> new Node().open(0, 2), ErrorCode.DATA_INTEGRITY);
  }

  @Test
  void corruptLastPartMattersOnlyWithoutTheLogsOwnObject() {
    Node old = new Node();
    List<WalLog> logs = old.openBusy(2, 1);
    write(logs, "a", "b");
    write(logs.subList(0, 1), "c");
    old.crash();
    objects.put(sharedKeys().getLast(), new byte[100]);

    assertThat(read(new Node().open(0, 2))).containsExactly("a", "b", "c");
    assertFails(() -> new Node().open(1, 2), ErrorCode.DATA_INTEGRITY);
    WalLog repaired = new Node().open(1, 3, REPAIR);
    write(List.of(repaired), "d");
    assertFails(() -> read(repaired), ErrorCode.DATA_INTEGRITY);
    try (WalReader reader = repaired.read(repaired.positionAfterDamage(LogObject.idOf(0, 1)))) {
      assertThat(drain(reader)).containsExactly("d");
    }
  }

  @Test
  void lostManifestIsNoticedAndRebuiltFromTheSharedObjects() {
    Node old = new Node();
    write(old.openBusy(2, 1), "a");
    old.crash();
    objects.deleteAll("wal/dml_0/manifests/");

    assertFails(() -> new Node().open(0, 2), ErrorCode.DATA_INTEGRITY);
    assertThat(read(new Node().open(0, 3, REPAIR))).containsExactly("a");
  }

  @Test
  void keysAndSizesOfSharedObjectsAreBounded() {
    List<WalLog> logs = new Node().openBusy(64, 1);
    byte[] large = new byte[SharedUploads.MAX_BYTES / 3];

    await(Futures.allOf(logs, log -> append(log, "a")));
    await(Futures.allOf(logs.subList(0, 8), log -> log.appendBytes(List.of(large))));

    assertThat(objects.list("wal/dml.shared/"))
        .hasSizeBetween(4, 8)
        .allMatch(object -> object.sizeBytes() < SharedUploads.MAX_BYTES + 1000);
  }

  /// What the writers of one log have sent, and which of it must be in the log.
  private static final class History {
    final List<String> kept = new ArrayList<>();
    final List<String> sent = new ArrayList<>();
    final List<CompletableFuture<?>> acks = new ArrayList<>();

    /// Checks that the former writer has added a prefix of its records with all acknowledged ones.
    void continueIn(WalLog log) {
      List<String> found = read(log);
      int survivors = found.size() - kept.size();
      assertThat(survivors).isBetween(0, sent.size());
      kept.addAll(sent.subList(0, survivors));
      assertThat(found).isEqualTo(kept);
      for (CompletableFuture<?> ack : acks.subList(survivors, acks.size())) {
        assertThat(ack.state()).isNotEqualTo(CompletableFuture.State.SUCCESS);
      }
      sent.clear();
      acks.clear();
    }
  }

  /// Logs move among three processes at random times. Uploads are lost, lose their response, or
  /// arrive after later takeovers.
  @Test
  void takeoversKeepAcknowledgedRecordsUnderFaultyUploads() {
    Seeds.forEach("shared-uploads", 20, rng -> new SharedUploadsTest().runTakeovers(rng));
  }

  private void runTakeovers(Rng rng) {
    List<Runnable> late = new ArrayList<>();
    List<Node> nodes = List.of(new Node(), new Node(), new Node());
    List<WalLog> logs = new ArrayList<>(nodes.getFirst().openBusy(8, 1));
    List<History> histories = logs.stream().map(_ -> new History()).toList();
    nodes.forEach(node -> node.onPut = faulty(rng, late));
    for (int step = 2; step < 1_500; step++) {
      int channel = rng.nextInt(logs.size());
      History history = histories.get(channel);
      if (rng.nextInt(40) == 0) {
        logs.set(channel, takeOver(nodes, rng, channel, step));
        history.continueIn(logs.get(channel));
      } else if (rng.nextInt(40) == 0 && !late.isEmpty()) {
        late.remove(rng.nextInt(late.size())).run();
      } else {
        history.sent.add("r" + step);
        history.acks.add(append(logs.get(channel), history.sent.getLast()));
        threads.advance(Duration.ofMillis(rng.nextInt(100) == 0 ? 600 : rng.nextInt(6)));
      }
    }
    nodes.forEach(node -> node.onPut = (_, put) -> put.run());
    threads.advance(Duration.ofMinutes(1));
    for (int channel = 0; channel < logs.size(); channel++) {
      assertThat(histories.get(channel).acks).allMatch(CompletableFuture::isDone);
      histories.get(channel).continueIn(new Node().open(channel, 2_000));
    }
    threads.advance(Duration.ofMinutes(1));
    assertThat(uploads).anyMatch(key -> key.contains(".shared/"));
    assertThat(sharedKeys()).isEmpty();
  }

  private WalLog takeOver(List<Node> nodes, Rng rng, int channel, long term) {
    while (true) {
      try {
        return nodes.get(rng.nextInt(nodes.size())).open(channel, term);
      } catch (DbException e) {
        assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED);
      }
    }
  }

  private static BiConsumer<String, Runnable> faulty(Rng rng, List<Runnable> late) {
    return (_, put) -> {
      int fault = rng.nextInt(30);
      if (fault <= 1) {
        late.add(put);
      }
      if (fault != 1 && fault != 2) {
        put.run();
      }
      if (fault <= 3) {
        throw InterceptedStore.timeout();
      }
    };
  }
}
