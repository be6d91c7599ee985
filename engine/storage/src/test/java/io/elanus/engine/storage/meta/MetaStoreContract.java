package io.elanus.engine.storage.meta;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.random.Rng;
import io.elanus.testkit.Seeds;
import io.elanus.testkit.TestThreads;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The contract tests for every [MetaStore]. Subclasses implement [#open]; stores that use real
/// threads also override [#await], [#settle] and [#advanceTime].
public abstract class MetaStoreContract {
  /// The suffix of a key whose event proves that a watch has delivered all earlier changes.
  private static final String SENTINEL = "\uFFFD mark";

  /// Maximum number of polls for an asynchronous effect, such as lease expiry.
  private static final int MAX_POLLS = 10_000;

  protected final TestThreads threads = new TestThreads();

  /// The store under test.
  protected MetaStore store;

  /// Opens the store under test.
  protected abstract MetaStore open();

  /// Returns whether only the test's own transactions advance the revision.
  protected boolean hasExclusiveRevisions() {
    return true;
  }

  /// Returns the time to live of the test's leases.
  protected Duration leaseTtl() {
    return Duration.ofSeconds(10);
  }

  protected <T> T await(CompletableFuture<T> future) {
    return threads.await(future);
  }

  /// Advances the store's lease clock by `time` and runs due tasks.
  protected void advanceTime(Duration time) {
    threads.advance(time);
  }

  /// Gives pending watch deliveries and due tasks a chance to run.
  protected void settle() {
    threads.pump();
  }

  private void awaitUntil(BooleanSupplier condition) {
    settle();
    for (int i = 0; !condition.getAsBoolean(); i++) {
      assertThat(i).as("poll count").isLessThan(MAX_POLLS);
      settle();
    }
  }

  /// Waits until `listener`, which watches `prefix`, has received all changes so far.
  private void settle(String prefix, RecordingListener listener) {
    listener.sawSentinel = false;
    put(prefix + SENTINEL, "");
    awaitUntil(() -> listener.sawSentinel);
    await(store.txn(Txn.delete(prefix + SENTINEL)));
  }

  @BeforeEach
  void openStore() {
    store = open();
  }

  @AfterEach
  void closeStore() {
    store.close();
  }

  /// Encodes `text` in UTF-8.
  protected static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  protected TxnResult put(String key, String value) {
    return await(store.txn(Txn.put(key, bytes(value))));
  }

  protected KeyValue get(String key) {
    return await(store.get(key)).orElseThrow(() -> new AssertionError("no key " + key));
  }

  protected List<String> keys(KeyRange range) {
    return keys(await(store.range(range)));
  }

  private static List<String> keys(RangeResult result) {
    return result.entries().stream().map(KeyValue::key).toList();
  }

  private void assertFails(CompletableFuture<?> future, ErrorCode code) {
    assertThatThrownBy(() -> await(future))
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  /// Records watch events, except for sentinel keys.
  protected static final class RecordingListener implements WatchListener {
    public final List<WatchEvent> events = new ArrayList<>();
    public final List<Throwable> losses = new ArrayList<>();
    private boolean sawSentinel;

    @Override
    public void onEvents(List<WatchEvent> more) {
      for (WatchEvent event : more) {
        if (event.key().endsWith(SENTINEL)) {
          sawSentinel = true;
        } else {
          events.add(event);
        }
      }
    }

    @Override
    public void onLost(Throwable reason) {
      losses.add(reason);
    }

    List<String> descriptions() {
      return events.stream()
          .map(event ->
              switch (event) {
                case WatchEvent.Updated e ->
                    e.key() + "=" + new String(e.entry().value(), StandardCharsets.UTF_8);
                case WatchEvent.Deleted e -> e.key() + " deleted";
              })
          .toList();
    }
  }

  private Watch watch(String prefix, RecordingListener listener) {
    return await(store.watch(prefix, threads.loop("watcher", 1000), listener));
  }

  @Test
  void missingKeyIsAbsent() {
    assertThat(await(store.get("nothing"))).isEmpty();
    assertThat(keys(KeyRange.ALL)).isEmpty();
  }

  @Test
  void putKeyIsReadBackWithItsRevisions() {
    TxnResult first = put("a", "1");
    TxnResult second = put("a", "2");

    KeyValue entry = get("a");
    assertThat(entry.value()).isEqualTo(bytes("2"));
    assertThat(entry.createRevision()).isEqualTo(first.revision());
    assertThat(entry.modRevision()).isEqualTo(second.revision());
    assertThat(entry.lease()).isEqualTo(LeaseId.NONE);
  }

  @Test
  void emptyValueIsKept() {
    put("a", "");

    assertThat(get("a").value()).isEmpty();
  }

  @Test
  void revisionGrowsByOneForEachTransactionThatChangesSomething() {
    long start = put("a", "1").revision();
    TxnResult wide =
        await(store.txn(Txn.builder().put("b", bytes("1")).put("c", bytes("1")).build()));
    TxnResult nothing = await(store.txn(Txn.delete("missing")));
    TxnResult rejected = await(store.txn(Txn.builder().ifAbsent("a").put("z", bytes("1")).build()));

    assertThat(wide.revision()).isEqualTo(start + 1);
    assertThat(get("b").modRevision()).isEqualTo(get("c").modRevision());
    assertThat(nothing).isEqualTo(new TxnResult(true, start + 1));
    assertThat(rejected).isEqualTo(new TxnResult(false, start + 1));
  }

  @Test
  void failedCompareChangesNothing() {
    put("a", "1");
    put("doomed", "1");

    TxnResult result =
        await(
            store.txn(
                Txn.builder()
                    .when(new Compare.Value("a", bytes("1")))
                    .ifAbsent("doomed")
                    .put("a", bytes("2"))
                    .put("new", bytes("2"))
                    .deletePrefix("d")
                    .build()));

    assertThat(result.succeeded()).isFalse();
    assertThat(get("a").value()).isEqualTo(bytes("1"));
    assertThat(keys(KeyRange.ALL)).containsExactly("a", "doomed");
  }

  @Test
  void everyKindOfCompareIsEvaluated() {
    TxnResult created = put("a", "1");
    TxnResult changed = put("a", "2");

    assertThat(holds(Txn.builder().ifAbsent("b"))).isTrue();
    assertThat(holds(Txn.builder().ifAbsent("a"))).isFalse();
    assertThat(holds(Txn.builder().ifModRevision("a", changed.revision()))).isTrue();
    assertThat(holds(Txn.builder().ifModRevision("a", created.revision()))).isFalse();
    assertThat(holds(Txn.builder().ifModRevision("b", 0))).isFalse();
    assertThat(holds(Txn.builder().when(new Compare.Value("a", bytes("2"))))).isTrue();
    assertThat(holds(Txn.builder().when(new Compare.Value("a", bytes("1"))))).isFalse();
    assertThat(holds(Txn.builder().when(new Compare.Value("b", bytes(""))))).isFalse();
  }

  private boolean holds(Txn.Builder builder) {
    return await(store.txn(builder.put("probe", bytes("x")).build())).succeeded();
  }

  @Test
  void transactionsInFlightSeeThoseBeforeThem() {
    var first = store.txn(Txn.builder().ifAbsent("a").put("a", bytes("1")).build());
    var second = store.txn(Txn.builder().ifAbsent("a").put("a", bytes("2")).build());
    var third =
        store.txn(Txn.builder().when(new Compare.Value("a", bytes("1"))).delete("a").build());
    var fourth = store.txn(Txn.builder().ifAbsent("a").put("a", bytes("4")).build());

    assertThat(await(first).succeeded()).isTrue();
    assertThat(await(second).succeeded()).isFalse();
    assertThat(await(third).succeeded()).isTrue();
    assertThat(await(fourth).succeeded()).isTrue();
    assertThat(get("a").value()).isEqualTo(bytes("4"));
    assertThat(get("a").createRevision()).isEqualTo(await(fourth).revision());
  }

  @Test
  void rangeDeleteInFlightSeesPutsBeforeIt() {
    put("x/1", "1");
    store.txn(Txn.put("x/2", bytes("1")));
    store.txn(Txn.delete("x/1"));
    store.txn(Txn.put("y", bytes("1")));
    var deleted = store.txn(Txn.builder().deletePrefix("x/").build());

    await(deleted);
    assertThat(keys(KeyRange.ALL)).containsExactly("y");
  }

  @Test
  void deletingAPrefixLeavesItsNeighbors() {
    for (String key : List.of("a", "a/", "a/1", "a/2", "a0", "b")) {
      put(key, "1");
    }

    await(store.txn(Txn.builder().deletePrefix("a/").build()));

    assertThat(keys(KeyRange.ALL)).containsExactly("a", "a0", "b");
  }

  @Test
  void rejectsDuplicateKeyInTransaction() {
    assertThatThrownBy(() -> Txn.builder().put("a", bytes("1")).put("a", bytes("2")).build())
        .isInstanceOf(DbException.class);
    assertThatThrownBy(() -> Txn.builder().put("a/1", bytes("1")).deletePrefix("a/").build())
        .isInstanceOf(DbException.class);
  }

  @Test
  void rejectsMalformedKeys() {
    assertThatThrownBy(() -> Txn.put("", bytes("1"))).isInstanceOf(DbException.class);
    assertThatThrownBy(() -> Txn.put("\uD800", bytes("1"))).isInstanceOf(DbException.class);
    assertThatThrownBy(() -> Txn.put("x".repeat(10_000), bytes("1")))
        .isInstanceOf(DbException.class);
  }

  @Test
  void rangeIsOrderedByUtf8Bytes() {
    List<String> ordered =
        List.of(
            "a",
            "a\0",
            "a\u0001",
            "aa",
            "b",
            "\u00E9",
            "\uD7FF",
            "\uE000",
            "\uFFFD",
            "\uD83D\uDE00",
            "\uDBFF\uDFFF");
    for (String key : ordered.reversed()) {
      put(key, key);
    }

    assertThat(keys(KeyRange.ALL)).containsExactlyElementsOf(ordered);
    assertThat(keys(KeyRange.prefix("a"))).containsExactly("a", "a\0", "a\u0001", "aa");
    assertThat(keys(KeyRange.prefix("\uD7FF"))).containsExactly("\uD7FF");
    assertThat(keys(KeyRange.prefix("\uDBFF\uDFFF"))).containsExactly("\uDBFF\uDFFF");
    assertThat(keys(new KeyRange("aa", "\uE000"))).containsExactly("aa", "b", "\u00E9", "\uD7FF");
    assertThat(keys(KeyRange.single("a"))).containsExactly("a");
  }

  @Test
  void limitedRangesPageThroughEverything() {
    for (int i = 0; i < 10; i++) {
      put("p/" + i, "1");
    }
    put("q", "1");

    List<String> found = new ArrayList<>();
    KeyRange range = KeyRange.prefix("p/");
    RangeResult page;
    do {
      page = await(store.range(range, 3));
      assertThat(page.entries()).hasSizeLessThanOrEqualTo(3);
      found.addAll(keys(page));
      range = range.after(page.entries().getLast().key());
    } while (page.more());

    assertThat(found).hasSize(10).isSorted();
    assertThat(await(store.range(KeyRange.prefix("p/"), 10)).more()).isFalse();
  }

  @Test
  void rangeReturnsItsReadRevision() {
    long revision = put("a", "1").revision();

    assertThat(await(store.range(KeyRange.ALL)).revision()).isEqualTo(revision);
    assertThat(await(store.range(KeyRange.prefix("none"))).revision()).isEqualTo(revision);
  }

  @Test
  void watchDeliversLaterChangesUnderItsPrefixInOrder() {
    put("w/old", "1");
    RecordingListener listener = new RecordingListener();
    put("w/old", "2");
    Watch _ = watch("w/", listener);

    put("w/b", "1");
    put("x", "1");
    await(
        store.txn(
            Txn.builder().put("w/c", bytes("2")).put("w/a", bytes("2")).delete("w/b").build()));
    settle("w/", listener);

    assertThat(listener.descriptions().getFirst()).isEqualTo("w/b=1");
    assertThat(listener.descriptions())
        .containsExactlyInAnyOrder("w/b=1", "w/b deleted", "w/a=2", "w/c=2");
    assertThat(listener.events).extracting(WatchEvent::revision).isSorted();
    assertThat(listener.losses).isEmpty();
  }

  @Test
  void closedWatchDeliversNothingMore() {
    RecordingListener listener = new RecordingListener();
    Watch watch = watch("", listener);
    put("a", "1");
    settle("", listener);

    watch.close();
    RecordingListener other = new RecordingListener();
    watch("", other);
    put("b", "1");
    settle("", other);

    assertThat(listener.descriptions()).containsExactly("a=1");
  }

  @Test
  void failedCompareProducesNoWatchEvent() {
    put("a", "1");
    RecordingListener listener = new RecordingListener();
    watch("", listener);

    await(store.txn(Txn.builder().ifAbsent("a").put("a", bytes("2")).build()));
    settle("", listener);

    assertThat(listener.events).isEmpty();
  }

  private Duration tenthsOfTtl(int count) {
    return leaseTtl().multipliedBy(count).dividedBy(10);
  }

  @Test
  void deletesKeysWhenLeaseExpires() {
    LeaseId lease = await(store.grantLease(leaseTtl()));
    await(store.txn(Txn.builder().put("l/1", bytes("1"), lease).put("l/2", bytes("1")).build()));
    RecordingListener listener = new RecordingListener();
    watch("l/", listener);

    assertThat(get("l/1").lease()).isEqualTo(lease);
    advanceTime(tenthsOfTtl(6));
    assertThat(keys(KeyRange.prefix("l/"))).containsExactly("l/1", "l/2");

    advanceTime(tenthsOfTtl(5));
    awaitUntil(() -> keys(KeyRange.prefix("l/")).equals(List.of("l/2")));
    settle("l/", listener);
    assertThat(listener.descriptions()).containsExactly("l/1 deleted");
    assertFails(store.keepAlive(lease), ErrorCode.IO_KEY_NOT_FOUND);
  }

  @Test
  void keepAliveRenewsLease() {
    LeaseId lease = await(store.grantLease(leaseTtl()));
    await(store.txn(Txn.builder().put("l", bytes("1"), lease).build()));

    for (int i = 0; i < 5; i++) {
      advanceTime(tenthsOfTtl(6));
      await(store.keepAlive(lease));
    }

    assertThat(keys(KeyRange.ALL)).containsExactly("l");
    advanceTime(tenthsOfTtl(11));
    awaitUntil(() -> keys(KeyRange.ALL).isEmpty());
  }

  @Test
  void revokeDeletesKeysImmediately() {
    LeaseId lease = await(store.grantLease(leaseTtl()));
    await(store.txn(Txn.builder().put("l", bytes("1"), lease).build()));

    await(store.revokeLease(lease));
    await(store.revokeLease(lease));

    assertThat(keys(KeyRange.ALL)).isEmpty();
  }

  @Test
  void keyPutAgainWithoutLeaseSurvivesIt() {
    LeaseId lease = await(store.grantLease(leaseTtl()));
    await(store.txn(Txn.builder().put("l", bytes("1"), lease).build()));
    put("l", "2");

    await(store.revokeLease(lease));

    assertThat(get("l").value()).isEqualTo(bytes("2"));
  }

  @Test
  void rejectsPutWithRevokedLeaseAtomically() {
    LeaseId lease = await(store.grantLease(leaseTtl()));
    await(store.revokeLease(lease));

    var before = store.txn(Txn.put("x", bytes("1")));
    var rejected =
        store.txn(Txn.builder().put("a", bytes("1")).put("b", bytes("1"), lease).build());
    var after = store.txn(Txn.put("y", bytes("1")));

    assertFails(rejected, ErrorCode.IO_KEY_NOT_FOUND);
    assertThat(await(before).succeeded()).isTrue();
    assertThat(await(after).succeeded()).isTrue();
    assertThat(keys(KeyRange.ALL)).containsExactly("x", "y");
  }

  @Test
  void rejectsCallsAfterClose() {
    put("a", "1");
    store.close();
    store.close();

    assertFails(store.txn(Txn.put("b", bytes("1"))), ErrorCode.SERVICE_UNAVAILABLE);
    assertFails(store.get("a"), ErrorCode.SERVICE_UNAVAILABLE);
    assertFails(store.range(KeyRange.ALL), ErrorCode.SERVICE_UNAVAILABLE);
  }

  @Test
  void closeCompletesAcceptedTransactions() {
    var accepted = store.txn(Txn.put("a", bytes("1")));

    store.close();

    assertThat(await(accepted).succeeded()).isTrue();
  }

  @Test
  void agreesWithAModelOnRandomTransactions() {
    Seeds.forEach("meta-model", 5, rng -> checkAgainstModel(rng, 150));
  }

  private void checkAgainstModel(Rng rng, int rounds) {
    await(store.txn(Txn.builder().delete(KeyRange.ALL).build()));
    TreeMap<String, String> model = new TreeMap<>();
    for (int round = 0; round < rounds; round++) {
      Txn.Builder txn = Txn.builder();
      boolean holds = true;
      String probe = Seeds.word(rng, 2);
      if (Seeds.oneIn(rng, 2)) {
        txn.ifAbsent(probe);
        holds = !model.containsKey(probe);
      }
      TreeMap<String, String> next = new TreeMap<>(model);
      String prefix = Seeds.word(rng, 2);
      if (Seeds.oneIn(rng, 4)) {
        txn.deletePrefix(prefix);
        next.keySet().removeIf(key -> key.startsWith(prefix));
      } else {
        String key = Seeds.word(rng, 3);
        txn.put(key, bytes("v" + round));
        next.put(key, "v" + round);
      }
      assertThat(await(store.txn(txn.build())).succeeded()).isEqualTo(holds);
      model = holds ? next : model;
      if (round % 10 == 0) {
        TreeMap<String, String> found = new TreeMap<>();
        for (KeyValue entry : await(store.range(KeyRange.ALL)).entries()) {
          found.put(entry.key(), new String(entry.value(), StandardCharsets.UTF_8));
        }
        assertThat(found).isEqualTo(model);
      }
    }
  }
}
