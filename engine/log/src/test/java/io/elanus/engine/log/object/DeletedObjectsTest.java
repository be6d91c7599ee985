package io.elanus.engine.log.object;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.StoreIdentity;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.testkit.TestThreads;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests the log in a bucket with versioning or soft delete, in virtual time. Its listings step
/// over the deleted objects, and like those of Azure take a request for each 5,000 entries.
class DeletedObjectsTest {
  private static final int ENTRIES_PER_REQUEST = 5000;
  private static final int RATE = 20;
  private static final Duration TURN = Duration.ofMillis(1000 / RATE + 1);

  private final TestThreads threads = new TestThreads();
  private final MemoryObjectStore objects = new MemoryObjectStore();
  private final MetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());

  /// The number of deleted objects that each key stands for.
  private final NavigableMap<String, Integer> deleted = new TreeMap<>();

  /// The prefixes of the listings that have taken more than one request.
  private final List<String> slowListings = new ArrayList<>();

  private final class Node {
    boolean isDead;
    int listings;
    final ObjectWal wal = new ObjectWal(bucket(), meta, threads, new ObjectWalConfig(RATE));

    private ObjectStore bucket() {
      return (ObjectStore)
          Proxy.newProxyInstance(
              ObjectStore.class.getClassLoader(),
              new Class<?>[] {ObjectStore.class},
              (_, method, arguments) -> {
                if (isDead) {
                  throw InterceptedStore.timeout();
                }
                String key = (String) arguments[0];
                if (method.getName().equals("list")) {
                  listings++;
                  if (countDeleted(key) > ENTRIES_PER_REQUEST) {
                    slowListings.add(key);
                  }
                } else if (method.getName().startsWith("delete")) {
                  deleted.merge(key, 1, Integer::sum);
                }
                try {
                  return method.invoke(objects, arguments);
                } catch (InvocationTargetException e) {
                  throw e.getCause() == null ? e : e.getCause();
                }
              });
    }

    List<WalLog> open(int count, long term) {
      return IntStream.range(0, count)
          .mapToObj(i -> await(wal.open(PChannel.of("dml", i), term, WalOpenOptions.DEFAULT)))
          .toList();
    }
  }

  private int countDeleted(String prefix) {
    return deleted.subMap(prefix, prefix + '~').values().stream().mapToInt(it -> it).sum();
  }

  /// Leaves the bucket as after half a million objects of the first log and as many shared ones.
  private void skipAMillionWrites() {
    Node first = new Node();
    first.open(2, 1);
    threads.advance(Duration.ofMinutes(1));
    first.isDead = true;
    LogDirectory directory = new LogDirectory(objects, PChannel.of("dml", 0));
    Manifest empty = directory.readManifest();
    objects.deleteAll("wal/dml_0/manifests/");
    directory.write(empty.truncatedTo(500_000, LogObject.idOf(499_999, 0)));
    for (int number = 0; number < 500_000; number += 1000) {
      deleted.put(directory.keyOf(number, 1), 1000);
      deleted.put(directory.keyOf(new Pack(number, number + 999, 1, /* bytes= */ 0)), 32);
      deleted.put("wal/dml.shared/" + SharedObject.page(number / 4000) + number, 1000);
      deleted.put("wal/dml_0/pages/0-" + number / 4000, 1);
    }
  }

  private <T> T await(CompletableFuture<T> future) {
    return threads.await(future, Duration.ofMinutes(1));
  }

  /// Appends `text` to all logs at once, so that they share an upload.
  private void write(List<WalLog> logs, String text) {
    var acks = logs.stream().map(log -> log.appendBytes(List.of(text.getBytes(UTF_8)))).toList();
    threads.advance(TURN);
    acks.forEach(this::await);
  }

  private static List<String> read(WalLog log) {
    List<String> texts = new ArrayList<>();
    try (WalReader reader = log.read(MessageId.NONE)) {
      for (var batch = reader.readBatch(1); !batch.isEmpty(); batch = reader.readBatch(1 << 20)) {
        batch.forEach(record -> texts.add(new String(record.payload(), UTF_8)));
      }
    }
    return texts;
  }

  private List<String> keys(String prefix) {
    return objects.list(prefix).stream().map(ObjectStat::key).toList();
  }

  /// Returns the listings of a takeover of two logs and of its sweeps, after `turns` of writes.
  private int listingsOfFailover(int turns) {
    Node old = new Node();
    List<WalLog> logs = old.open(2, 1);
    slowListings.clear(); // A log that is opened for the first time has no markers.
    for (int turn = 0; turn < turns; turn++) {
      // In the first half, the log is alone and stores an object of its own for each write.
      write(turn < turns / 2 ? logs.subList(0, 1) : logs, "old");
      if (turn % 200 == 0 || turn == turns - 1) {
        logs.forEach(log -> await(log.truncate(log.lastId())));
      }
    }
    List<String> last = IntStream.range(0, 2 * RATE).mapToObj(i -> "last " + i).toList();
    last.forEach(text -> write(logs, text));
    old.isDead = true;
    assertThat(keys("wal/dml.shared/")).isNotEmpty();

    Node successor = new Node();
    List<WalLog> opened = successor.open(2, 2);
    threads.advance(Duration.ofMinutes(1));
    int listings = successor.listings;

    opened.forEach(log -> assertThat(read(log)).endsWith(last.toArray(String[]::new)));
    assertThat(keys("wal/dml.shared/")).isEmpty();
    assertThat(keys("wal/dml_0/pages/")).hasSize(1);
    assertThat(keys("wal/dml_0/records/")).hasSizeLessThan(3 * RATE);
    assertThat(slowListings).isEmpty();
    return listings;
  }

  @Test
  void deletedObjectsAddNoListingsToAFailoverOrASweep() {
    skipAMillionWrites();

    // Enough to fill more than one request with both the log's own and the shared objects.
    int listings = listingsOfFailover(11_000);

    assertThat(countDeleted("wal/")).isGreaterThan(1_010_000);
    assertThat(listings).isEqualTo(new DeletedObjectsTest().listingsOfFailover(1000));
  }

  @Test
  void partsAreFoundWhileAPageIsReplaced() {
    Node old = new Node();
    List<WalLog> logs = old.open(2, 1);
    int written = 0;
    while (keys("wal/dml.shared/").stream().map(key -> key.split("-", 2)[0]).distinct().count()
        < 2) {
      write(logs, "r" + written++);
    }
    old.isDead = true;

    assertThat(read(new Node().open(2, 2).getLast()))
        .isEqualTo(IntStream.range(0, written).mapToObj(i -> "r" + i).toList());
  }

  /// The builds of cluster versions 7 to 9 may store no markers, and number their shared objects.
  @Test
  void partsOfAWriterWithoutPagesAreFoundAndDeleted() {
    Node earlier = new Node();
    earlier.open(2, 1);
    earlier.isDead = true;
    List<SharedObject.Member> members = new ArrayList<>();
    for (PChannel pchannel : List.of(PChannel.of("dml", 0), PChannel.of("dml", 1))) {
      LogDirectory directory = new LogDirectory(objects, pchannel);
      Fence fence = await(Fence.raise(meta, pchannel, 2, /* above= */ 0));
      directory.write(directory.readManifest().continuedBy(fence, MessageId.NONE, 0, List.of()));
      members.add(new SharedObject.Member(pchannel, fence.epoch(), 0));
    }
    SharedObject object = new SharedObject("wal/dml.shared/000000000000000_0.2.0_1.2.0", members);
    var part = new SharedObject.Part(0, MessageId.NONE, List.of(UTF_8.encode("a")));
    objects.put(object.key(), object.encode(List.of(part, part)));

    List<WalLog> logs = new Node().open(2, 3);
    threads.advance(Duration.ofMinutes(1));

    logs.forEach(log -> assertThat(read(log)).containsExactly("a"));
    assertThat(keys("wal/dml.shared/")).isEmpty();
  }

  @Test
  void successorFinishesATruncationOfSeveralPages() {
    Node old = new Node();
    List<WalLog> logs = old.open(1, 1);
    IntStream.range(0, 2500).forEach(_ -> write(logs, "a"));
    old.isDead = true;
    LogDirectory directory = new LogDirectory(objects, PChannel.of("dml", 0));
    directory.write(directory.readManifest().truncatedTo(2499, logs.getFirst().lastId()));

    new Node().open(1, 2);
    threads.advance(Duration.ofMinutes(1));

    assertThat(keys("wal/dml_0/records/")).containsExactly(directory.keyOf(2499, 1));
    assertThat(keys("wal/dml_0/packs/")).isEmpty();
    assertThat(keys("wal/dml_0/manifests/")).hasSize(1);
  }

  @Test
  void frequentTruncationsArePostponedButNotLost() {
    List<WalLog> logs = new Node().open(1, 1);
    WalLog log = logs.getFirst();
    for (int i = 0; i < 2 * LogTruncator.BURST; i++) {
      write(logs, "r" + i);
      await(log.truncate(log.lastId()));
    }
    assertThat(countDeleted("wal/dml_0/manifests/")).isEqualTo(LogTruncator.BURST + 1);

    threads.advance(LogTruncator.INTERVAL);

    assertThat(log.firstId()).isEqualTo(log.lastId());
    assertThat(keys("wal/dml_0/records/")).hasSize(1);
  }

  @Test
  void identityIsListedOnlyIfItsHintIsOutdated() {
    Node node = new Node();
    WalIdentity identity = node.wal.identity("dml");
    identity.write(new StoreIdentity(7, 1));
    identity.write(new StoreIdentity(7, 2));
    node.listings = 0;

    identity.write(new StoreIdentity(7, 3));
    assertThat(identity.read()).hasValue(new StoreIdentity(7, 3));
    assertThat(node.listings).isZero();

    // A build without hints writes the next one.
    objects.put("wal/dml.identity/" + new StoreIdentity(7, 4), new byte[0]);
    objects.delete("wal/dml.identity/" + new StoreIdentity(7, 2));
    assertThat(identity.read()).hasValue(new StoreIdentity(7, 4));
    objects.put("wal/dml.identity-hint", new byte[40]);
    assertThat(identity.read()).hasValue(new StoreIdentity(7, 4));
  }
}
