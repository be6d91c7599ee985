package io.elanus.role.coord.broadcast;

import static io.elanus.role.coord.broadcast.BroadcastFixture.CONTEXT;
import static io.elanus.role.coord.broadcast.BroadcastFixture.CONTROL;
import static io.elanus.role.coord.broadcast.BroadcastFixture.message;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.Span;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.BroadcasterDeps.ClusterRole;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.testkit.RecordedTraces.RecordedSpan;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.LockPattern;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// Tests the phases, recovery and idempotency of local broadcasts.
///
/// In the [BroadcastFixture], `send("a", "7")` locks collection `a` and appends three copies of the
/// message named 7: to the control channel and two shards. Its callback stores `effect/7` and adds
/// the name to `applied`.
///
/// Calling `start()` again simulates a failover. A final `send` without an assertion checks that no
/// lock leaked.
class BroadcasterTest {
  private final BroadcastFixture fixture = new BroadcastFixture();

  private BroadcastFixture.Instance start() {
    return fixture.new Instance().recover();
  }

  private static void assertCode(CompletableFuture<?> future, ErrorCode code) {
    assertThat(future).isCompletedExceptionally();
    assertThatThrownBy(future::join)
        .cause()
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @Test
  void appendsOneCopyPerTargetThenRunsCallback() {
    BroadcastFixture.Instance instance = start();

    BroadcastResult result = instance.threads.await(instance.send("a", "7"));

    assertThat(fixture.wal.log()).hasSize(3);
    for (WalMessage copy : fixture.wal.log()) {
      BroadcastHeader header = requireNonNull(copy.header().broadcast());
      assertThat(header.id()).isEqualTo(result.id());
      assertThat(header.keys())
          .containsExactly(
              ResourceKey.exclusiveCollection("d", "a"),
              ResourceKey.sharedDatabase("d"),
              ResourceKey.sharedCluster());
    }
    assertThat(result.copies()).hasSize(3);
    assertThat(result.largestTick()).isEqualTo(fixture.wal.log().getLast().timeTick());
    assertThat(instance.applied).containsExactly("7");
    assertThat(fixture.keys("effect/")).containsExactly("effect/7");
    assertThat(fixture.tasks()).singleElement().isInstanceOf(BroadcastTaskCodec.Tombstone.class);
    assertThat(fixture.wal.forgotten()).containsExactly(result.id());
  }

  @Test
  void recoveryPacesTheCallsThatForgetFinishedBroadcasts() {
    BroadcastFixture.Instance first = start();
    for (int i = 0; i < 150; i++) {
      first.threads.await(first.send("a", String.valueOf(i)));
    }
    var finished = List.copyOf(fixture.wal.forgotten());
    fixture.wal.forgotten().clear();

    BroadcastFixture.Instance second = start();
    assertThat(fixture.wal.forgotten()).isEqualTo(finished.subList(150 - 64, 150));

    second.threads.advance(Duration.ofSeconds(3));
    assertThat(fixture.wal.forgotten()).containsExactlyInAnyOrderElementsOf(finished);
  }

  @Test
  void propagatesTraceContextAcrossRestart() {
    BroadcastFixture.Instance first = start();
    fixture.wal.failBefore(_ -> true);
    Span request = fixture.traces.begin("client", null);
    first.send(request, "a", "7");
    first.threads.advance(Duration.ofSeconds(1));
    request.end();
    RecordedSpan broadcast = fixture.traces.named("wal.broadcast").getFirst();
    assertThat(broadcast.path()).isEqualTo("client/wal.broadcast");

    fixture.wal.failBefore(_ -> false);
    BroadcastFixture.Instance second = start();
    second.threads.advance(Duration.ofSeconds(1));

    assertThat(second.applied).containsExactly("7");
    assertThat(fixture.wal.log())
        .hasSize(3)
        .allSatisfy(copy ->
            assertThat(copy.header().properties())
                .containsEntry(MessageHeader.TRACE_PARENT, broadcast.traceparent()));
    assertThat(fixture.wal.appendSpans()).last().isEqualTo(broadcast);
    assertThat(fixture.traces.named("wal.bc_callback"))
        .singleElement()
        .matches(RecordedSpan::isEnded)
        .satisfies(
            span -> assertThat(span.path()).isEqualTo("client/wal.broadcast/wal.bc_callback"));
  }

  @Test
  void reportsTaskStateAndRetryMetrics() {
    BroadcastFixture.Instance instance = start();
    instance.failingCallback = "1";
    instance.send("a", "1");
    instance.threads.await(instance.send("b", "3"));
    instance.threads.advance(Duration.ofSeconds(1));

    String tasks = "milvus_streamingcoord_broadcaster_task";
    assertThat(fixture.metrics.get(tasks).tag("state", "pending").gauge().value()).isEqualTo(1);
    assertThat(fixture.metrics.get(tasks).tag("state", "tombstone").gauge().value()).isEqualTo(1);
    String retries = "elanus_broadcaster_ack_callback_retry";
    assertThat(fixture.metrics.get(retries).counter().count()).isGreaterThan(3);

    instance.failingCallback = "";
    instance.threads.advance(Duration.ofSeconds(20));
    assertThat(fixture.metrics.get(tasks).tag("state", "pending").gauge().value()).isZero();
    assertThat(fixture.metrics.get(tasks).tag("state", "tombstone").gauge().value()).isEqualTo(2);
  }

  @Test
  void rejectsMessageWithoutControlChannel() {
    BroadcastFixture.Instance instance = start();
    BroadcastMessage whole = message("7");
    BroadcastMessage partial = BroadcastMessage.of(whole.body(), whole.targets().subList(1, 3));

    assertThatThrownBy(() -> instance.threads.await(instance.send("a", partial)))
        .hasMessageContaining("CChannel");

    assertThat(fixture.tasks()).isEmpty();
    assertThat(fixture.wal.log()).isEmpty();
    instance.threads.await(instance.send("a", "8"));
  }

  @Test
  void rejectsMessageWithWrongResourceKeys() {
    BroadcastFixture.Instance instance = start();
    BroadcastHandle handle =
        instance.threads.await(
            instance.broadcaster.withResourceKeys(
                BroadcastFixture.CONTEXT, LockPattern.DATABASE.of("d", "")));

    assertThatThrownBy(() -> instance.threads.await(handle.broadcast(message("7"))))
        .hasMessageContaining("SharedDBName + ExclusiveCollectionName");

    assertThat(fixture.tasks()).isEmpty();
    assertThat(fixture.wal.log()).isEmpty();
    instance.threads.await(instance.send("a", "8"));
  }

  @Test
  void persistsTaskBeforeFirstAppend() {
    BroadcastFixture.Instance instance = start();
    fixture.meta.hold();

    CompletableFuture<BroadcastResult> sent = instance.send("a", "7");
    instance.threads.pump();
    assertThat(fixture.wal.log()).isEmpty();

    fixture.meta.release();
    instance.threads.await(sent);
    assertThat(fixture.wal.log()).hasSize(3);
  }

  @Test
  void broadcastIsAtomicUnderCrashAtAnyStep() {
    int steps = 0;
    boolean finished = false;
    int crashesBeforePersist = 0;
    while (!finished) {
      BroadcastFixture fresh = new BroadcastFixture();
      BroadcastFixture.Instance first = fresh.new Instance().recover();
      CompletableFuture<BroadcastResult> sent = first.send("a", "7");
      for (int i = 0; i < steps; i++) {
        finished = !first.threads.step();
      }
      boolean responded = sent.isDone();
      boolean stored = !fresh.tasks().isEmpty();

      BroadcastFixture.Instance second = fresh.new Instance().recover();
      second.threads.pump();

      if (stored || responded) {
        assertThat(fresh.wal.log()).as("copies after a crash at step %d", steps).hasSize(3);
        assertThat(fresh.keys("effect/")).containsExactly("effect/7");
        assertThat(fresh.tasks()).singleElement().isInstanceOf(BroadcastTaskCodec.Tombstone.class);
      } else {
        crashesBeforePersist++;
        assertThat(fresh.wal.log()).isEmpty();
        assertThat(fresh.keys("effect/")).isEmpty();
      }
      second.threads.await(second.send("a", "8"));
      steps++;
    }
    assertThat(crashesBeforePersist).isPositive();
    assertThat(steps).isGreaterThan(crashesBeforePersist + 3);
  }

  @Test
  void zombieCoordinatorAppliesNothingTwice() {
    for (int steps = 0; steps < 40; steps++) {
      BroadcastFixture fresh = new BroadcastFixture();
      BroadcastFixture.Instance zombie = fresh.new Instance().recover();
      zombie.send("a", "7");
      for (int i = 0; i < steps; i++) {
        zombie.threads.step();
      }
      BroadcastFixture.Instance successor = fresh.new Instance().recover();
      zombie.threads.advance(Duration.ofSeconds(1));
      successor.threads.advance(Duration.ofSeconds(1));

      int copies = fresh.wal.log().size();
      assertThat(copies).isIn(0, 3);
      assertThat(fresh.keys("effect/")).hasSize(copies / 3);
      successor.threads.await(successor.send("a", "8"));
    }
  }

  @Test
  void retriesAppendsUntilEveryTargetHasOneCopy() {
    BroadcastFixture.Instance instance = start();
    VChannel second = message("7").targets().get(1);
    VChannel third = message("7").targets().get(2);
    fixture.wal.failBefore(m -> m.vchannel().equals(second));
    fixture.wal.failAfter(m -> m.vchannel().equals(third));

    CompletableFuture<BroadcastResult> sent = instance.send("a", "7");
    instance.threads.advance(Duration.ofSeconds(3));
    assertThat(sent).isNotDone();
    assertThat(instance.applied).isEmpty();

    fixture.wal.failBefore(_ -> false);
    fixture.wal.failAfter(_ -> false);
    instance.threads.await(sent, Duration.ofSeconds(10));
    assertThat(fixture.wal.log()).hasSize(3);
    assertThat(fixture.wal.messagesOn(third)).hasSize(1);
  }

  @Test
  void retriesPersistWithUnknownOutcome() {
    BroadcastFixture.Instance instance = start();
    fixture.meta.failNextAfterApply(1, DbException.of(ErrorCode.IO_FAILED));

    instance.threads.await(instance.send("a", "7"), Duration.ofSeconds(1));

    assertThat(fixture.tasks()).hasSize(1);
    assertThat(fixture.wal.log()).hasSize(3);
  }

  @Test
  void failsAndReleasesLocksWhenStoreIsOverloaded() {
    BroadcastFixture.Instance instance = start();
    fixture.meta.failNext(1, DbException.of(ErrorCode.TOO_MANY_REQUESTS));

    CompletableFuture<BroadcastResult> rejected = instance.send("a", "7");
    instance.threads.pump();

    assertCode(rejected, ErrorCode.TOO_MANY_REQUESTS);
    instance.threads.await(instance.send("a", "8"));
    assertThat(instance.applied).containsExactly("8");
  }

  @Test
  void failingCallbackBlocksOnlyConflictingBroadcasts() {
    BroadcastFixture.Instance instance = start();
    instance.failingCallback = "1";
    CompletableFuture<BroadcastResult> failing = instance.send("a", "1");
    CompletableFuture<BroadcastResult> behind = instance.send("a", "2");

    instance.threads.await(instance.send("b", "3"));
    instance.threads.advance(Duration.ofSeconds(5));

    assertThat(failing).isNotDone();
    assertThat(behind).isNotDone();
    assertThat(instance.applied).containsExactly("3");
    BroadcastTaskView stuck = instance.threads.await(instance.broadcaster.tasks()).getFirst();
    assertThat(stuck.phase()).isEqualTo(BroadcastTaskView.Phase.CALLBACK);
    assertThat(stuck.progress().callbackRetries()).isGreaterThan(3);
    assertThat(stuck.progress().lastError()).isEqualTo("injected failure");
    assertThat(stuck.age()).isGreaterThanOrEqualTo(Duration.ofSeconds(5));
    assertThat(instance.threads.await(instance.broadcaster.heldLocks()))
        .contains(
            new LockView(
                "COLLECTION_NAME:d/a",
                /* heldExclusively= */ true,
                List.of("test"),
                List.of("test")));
    assertThat(instance.threads.await(instance.broadcaster.lockWaits()))
        .containsExactly(
            new LockWaitView(
                "test",
                List.of(),
                ResourceKey.exclusiveCollection("d", "a"),
                Duration.ofSeconds(5)));

    instance.failingCallback = "";
    instance.threads.await(behind, Duration.ofSeconds(20));
    assertThat(instance.applied).containsExactly("3", "1", "2");
  }

  @Test
  void tracesAttributeTimeToTheBlockedPhase() {
    BroadcastFixture.Instance instance = start();
    instance.failingCallback = "1";
    instance.send("a", "1");
    CompletableFuture<BroadcastResult> behind = instance.send("a", "2");
    instance.threads.advance(Duration.ofSeconds(5));

    assertThat(instance.threads.await(instance.broadcaster.traces()))
        .singleElement()
        .satisfies(stuck -> assertThat(stuck.phases()).as("Lock to FastAck").hasSize(4));

    instance.failingCallback = "";
    instance.threads.await(behind, Duration.ofSeconds(20));
    instance.threads.advance(Duration.ofSeconds(1));

    List<BroadcastTrace> traces = instance.threads.await(instance.broadcaster.traces());
    assertThat(traces)
        .hasSize(2)
        .allSatisfy(trace -> {
          assertThat(trace.phases()).hasSize(6);
          assertThat(trace.keys()).contains(ResourceKey.exclusiveCollection("d", "a"));
        });
    assertThat(traces.getFirst().phases().getFirst()).as("Lock").isZero();
    assertThat(traces.getFirst().phases().get(4))
        .as("AckCallback")
        .isGreaterThanOrEqualTo(Duration.ofSeconds(5));
    assertThat(traces.getLast().phases().getFirst())
        .as("Lock")
        .isGreaterThanOrEqualTo(Duration.ofSeconds(5));
    assertThat(traces.getLast().phases().get(4))
        .as("AckCallback")
        .isLessThan(Duration.ofSeconds(1));
  }

  @Test
  void rerunsCallbackWhenCommitResponseIsLost() {
    BroadcastFixture.Instance instance = start();
    CompletableFuture<BroadcastResult> sent = instance.send("a", "7");
    while (fixture.wal.log().size() < 3) {
      instance.threads.step();
    }
    fixture.meta.failNextAfterApply(1, DbException.of(ErrorCode.IO_FAILED));

    instance.threads.await(sent, Duration.ofSeconds(1));

    assertThat(instance.applied).containsExactly("7");
    assertThat(fixture.tasks()).singleElement().isInstanceOf(BroadcastTaskCodec.Tombstone.class);
  }

  @Test
  void closeReleasesLocksOnlyIfHandleIsUnused() {
    BroadcastFixture.Instance instance = start();
    BroadcastHandle unused = instance.threads.await(instance.lock("a"));
    CompletableFuture<BroadcastHandle> next = instance.lock("a");
    instance.threads.pump();
    assertThat(next).isNotDone();

    unused.close();
    BroadcastHandle handle = instance.threads.await(next);
    instance.failingCallback = "1";
    handle.broadcast(message("1"));
    handle.close();
    CompletableFuture<BroadcastHandle> third = instance.lock("a");
    instance.threads.advance(Duration.ofMillis(50));

    assertThat(third).isNotDone();
    assertThat(handle.broadcast(message("2"))).isCompletedExceptionally();
    instance.failingCallback = "";
    instance.threads.await(third, Duration.ofSeconds(5));
  }

  @Test
  void lockWaitTimesOutAtDeadline() {
    BroadcastFixture.Instance instance = start();
    BroadcastHandle holder = instance.threads.await(instance.lock("a"));
    CallContext shortTimeout =
        new CallContext(Deadline.after(instance.threads.clock(), Duration.ofMillis(100)), "short");
    CompletableFuture<BroadcastHandle> waiting =
        instance.broadcaster.withResourceKeys(shortTimeout, LockPattern.COLLECTION.of("d", "a"));

    instance.threads.advance(Duration.ofMillis(99));
    assertThat(waiting).isNotDone();
    instance.threads.advance(Duration.ofMillis(2));

    assertCode(waiting, ErrorCode.DEADLINE_EXCEEDED);
    holder.close();
    instance.threads.await(instance.send("a", "8"));
  }

  @Test
  void cancelledRequestLeavesTheLockQueue() {
    BroadcastFixture.Instance instance = start();
    BroadcastHandle holder = instance.threads.await(instance.lock("a"));
    Cancellation cancellation = new Cancellation();
    CompletableFuture<BroadcastHandle> waiting =
        instance.broadcaster.withResourceKeys(
            CallContext.background("gone").withCancellation(cancellation),
            LockPattern.COLLECTION.of("d", "a"));
    instance.threads.pump();

    cancellation.cancel(DbException.of(ErrorCode.CANCELED));
    instance.threads.advance(Duration.ofMillis(1));

    assertCode(waiting, ErrorCode.CANCELED);
    holder.close();
    instance.threads.await(instance.send("a", "8"));
  }

  @Test
  void waitsForReadinessUntilDeadline() {
    BroadcastFixture.Instance instance = start();
    instance.ready = new CompletableFuture<>();
    CallContext shortTimeout =
        new CallContext(Deadline.after(instance.threads.clock(), Duration.ofMillis(100)), "short");
    CompletableFuture<BroadcastHandle> withDeadline =
        instance.broadcaster.withResourceKeys(shortTimeout, LockPattern.COLLECTION.of("d", "a"));
    CompletableFuture<BroadcastResult> withoutDeadline = instance.send("a", "8");

    instance.threads.advance(Duration.ofMillis(200));
    assertCode(withDeadline, ErrorCode.DEADLINE_EXCEEDED);
    assertThat(withoutDeadline).isNotDone();

    instance.ready.complete(null);
    instance.threads.await(withoutDeadline);
  }

  @Test
  void secondaryRejectsDdlAndReleasesLocks() {
    BroadcastFixture.Instance instance = start();
    BroadcastHandle holder = instance.threads.await(instance.lock("a"));
    CompletableFuture<BroadcastHandle> waiting = instance.lock("a");
    instance.threads.pump();
    instance.role = ClusterRole.SECONDARY;

    holder.close();
    instance.threads.pump();

    assertThatThrownBy(waiting::join)
        .hasMessageContaining("cluster is not primary, cannot do any DDL/DCL");
    BroadcastHandle promoted =
        instance.threads.await(instance.broadcaster.withSecondaryClusterResourceKey(CONTEXT));
    promoted.close();
    instance.role = ClusterRole.PRIMARY;
    instance.threads.await(instance.send("a", "8"));
  }

  @Test
  void onlyLostCopiesWithoutAnAckBecomeUnappended() {
    BroadcastFixture.Instance first = start();
    first.send("a", message("7", /* ackSyncUp= */ true));
    first.threads.pump();
    List<VChannel> targets =
        fixture.wal.log().stream().map(copy -> copy.header().vchannel()).toList();
    first.threads.await(
        first.broadcaster.ack(CONTEXT, fixture.wal.log().getFirst(), new MessageId(1)));

    LostCopies.markUnappended(fixture.meta, targets.subList(0, 2)::contains);

    BroadcastTask task = ((BroadcastTaskCodec.Unfinished) fixture.tasks().getFirst()).task();
    assertThat(targets)
        .map(target -> task.copy(target).appended)
        .containsExactly(true, false, true);
  }

  @Test
  void ackSyncUpWaitsForAllConsumersAcrossRestart() {
    BroadcastFixture.Instance first = start();
    CompletableFuture<BroadcastResult> sent = first.send("a", message("7", /* ackSyncUp= */ true));
    first.threads.pump();
    List<WalMessage> copies = List.copyOf(fixture.wal.log());
    first.threads.await(first.broadcaster.ack(CONTEXT, copies.get(0), new MessageId(1)));
    first.threads.await(first.broadcaster.ack(CONTEXT, copies.get(1), new MessageId(1)));
    assertThat(sent).isNotDone();
    assertThat(first.applied).isEmpty();

    BroadcastFixture.Instance second = start();
    second.threads.pump();
    assertThat(second.applied).isEmpty();
    second.threads.await(second.broadcaster.ack(CONTEXT, copies.get(1), new MessageId(1)));
    second.threads.await(second.broadcaster.ack(CONTEXT, copies.get(2), new MessageId(1)));
    second.threads.pump();

    assertThat(second.applied).containsExactly("7");
    assertThat(fixture.wal.log()).hasSize(3);
    second.threads.await(second.broadcaster.ack(CONTEXT, copies.get(2), new MessageId(1)));
  }

  /// Reporting success for a task that this broadcaster cannot know would lose the acknowledgement.
  @Test
  void rejectsAckBeforeRecoveryAndWhenDeposed() {
    BroadcastFixture.Instance old = start();
    BroadcastFixture.Instance unrecovered = fixture.new Instance();
    BroadcastFixture.Instance active = start();
    active.send("a", message("7", /* ackSyncUp= */ true));
    active.threads.pump();
    WalMessage copy = fixture.wal.log().getFirst();

    CompletableFuture<Done> early = unrecovered.broadcaster.ack(CONTEXT, copy, new MessageId(1));
    CompletableFuture<Done> late = old.broadcaster.ack(CONTEXT, copy, new MessageId(1));
    unrecovered.threads.pump();
    old.threads.pump();

    assertCode(early, ErrorCode.SERVICE_NOT_READY);
    assertCode(late, ErrorCode.SERVICE_UNAVAILABLE);
  }

  @Test
  void stopsWhenDeposed() {
    BroadcastFixture.Instance old = start();
    start();

    CompletableFuture<BroadcastResult> sent = old.send("a", "7");
    old.threads.advance(Duration.ofSeconds(1));

    assertCode(sent, ErrorCode.SERVICE_UNAVAILABLE);
    assertCode(old.store.lost(), ErrorCode.SERVICE_UNAVAILABLE);
    assertThat(fixture.wal.log()).isEmpty();
    CompletableFuture<BroadcastResult> later = old.send("a", "8");
    old.threads.pump();
    assertCode(later, ErrorCode.SERVICE_UNAVAILABLE);
  }

  @Test
  void recoveryFailsOnConflictingPendingTasks() {
    BroadcastFixture.Instance first = start();
    fixture.wal.failBefore(_ -> true);
    first.send("a", "1");
    first.send("b", "2");
    first.threads.pump();
    List<KeyValue> stored = fixture.stored(BroadcastTaskCodec.PREFIX);
    // Overwrite the second task with the first, so that both claim the same lock.
    fixture.backingStore.txn(Txn.put(stored.get(1).key(), stored.get(0).value())).join();

    BroadcastFixture.Instance second = fixture.new Instance();

    assertThatThrownBy(second::recover).isInstanceOf(InvariantViolation.class);
  }

  @Test
  void recoveryRejectsNewerTaskFormat() {
    assertRejectsNewerVersion("broadcast task", stored -> stored[0] = 6, "format version 6");
  }

  @Test
  void recoveryRejectsNewerMessageFormat() {
    // The message starts at offset 5, after version, state, kind and its two-byte length.
    assertRejectsNewerVersion(
        "broadcast task", stored -> stored[5] = 4, "WAL message", "version 4");
  }

  private void assertRejectsNewerVersion(
      String subject, Consumer<byte[]> change, String... fragments) {
    BroadcastFixture.Instance first = start();
    fixture.wal.failBefore(_ -> true);
    first.send("a", "1");
    first.threads.pump();
    String key = fixture.keys(BroadcastTaskCodec.PREFIX).getFirst();
    byte[] stored = fixture.backingStore.get(key).join().orElseThrow().value().clone();
    change.accept(stored);
    fixture.backingStore.txn(Txn.put(key, stored)).join();

    BroadcastFixture.Instance second = fixture.new Instance();

    String id = Long.toString(Long.parseLong(key.substring(BroadcastTaskCodec.PREFIX.length())));
    assertThatThrownBy(second::recover)
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.OPERATION_UNSUPPORTED);
              assertThat(e.isRetriable()).isFalse();
            })
        .hasMessageContainingAll(subject + " " + id, "the newer version")
        .hasMessageContainingAll(fragments);
  }

  @Test
  void recoveryReacquiresLocksOfPendingTasks() {
    BroadcastFixture.Instance first = start();
    fixture.wal.failBefore(_ -> true);
    first.send("a", "1");
    first.threads.pump();

    BroadcastFixture.Instance second = start();
    CompletableFuture<BroadcastResult> behind = second.send("a", "2");
    CompletableFuture<BroadcastHandle> unrelated = second.lock("b");
    second.threads.advance(Duration.ofSeconds(1));
    assertThat(behind).isNotDone();
    assertThat(unrelated).isCompleted();

    fixture.wal.failBefore(_ -> false);
    second.threads.await(behind, Duration.ofSeconds(20));
    assertThat(second.applied).containsExactly("1", "2");
  }

  @Test
  void evictsUnkeyedTombstonesFirst() {
    fixture.config =
        new CoordConfig.Broadcasts(
            /* concurrencyRatio= */ 4,
            Duration.ofMinutes(5),
            /* tombstoneMaxCount= */ 10,
            Duration.ofHours(1));
    BroadcastFixture.Instance instance = start();
    BroadcastMessage plain = message("1");
    BroadcastMessage keyed =
        new BroadcastMessage(
            plain.body(),
            plain.targets(),
            /* ackSyncUp= */ false,
            Map.of(MessageHeader.IDEMPOTENCY_KEY, "1:0:k"));
    instance.threads.await(instance.send("a", keyed));

    for (int i = 0; i < 30; i++) {
      instance.threads.await(instance.send("a", "2"));
    }
    instance.threads.pump();

    assertThat(fixture.tasks()).hasSizeLessThanOrEqualTo(10).hasSizeGreaterThan(5);
    assertThat(fixture.tasks().getFirst())
        .isInstanceOfSatisfying(
            BroadcastTaskCodec.Tombstone.class,
            oldest -> assertThat(oldest.key()).endsWith("/1:0:k"));
  }

  @Test
  void evictsKeysOfTheUserWhoseTombstonesTakeTheMost() {
    fixture.maxMetadataBytes = 25_000;
    BroadcastFixture.Instance instance = start();
    BroadcastMessage plain = message("1");

    for (int i = 0; i < 30; i++) {
      Map<String, String> properties =
          Map.of(
              MessageHeader.IDEMPOTENCY_KEY,
              "1:0:k" + i,
              MessageHeader.IDEMPOTENCY_USER,
              i == 0 ? "ann" : "bob");
      instance.threads.await(instance.send("a", plain.withProperties(properties)));
    }
    instance.threads.pump();

    assertThat(fixture.tasks())
        .map(task -> String.valueOf(((BroadcastTaskCodec.Tombstone) task).key()))
        .hasSizeBetween(5, 15)
        .anyMatch(key -> key.endsWith("@ann/1:0:k0"))
        .anyMatch(key -> key.endsWith("@bob/1:0:k29"));
  }

  @Test
  void restartResetsTombstoneAge() {
    fixture.config =
        new CoordConfig.Broadcasts(
            /* concurrencyRatio= */ 4,
            Duration.ofMinutes(5),
            /* tombstoneMaxCount= */ 8192,
            Duration.ofHours(1));
    BroadcastFixture.Instance first = start();
    first.threads.await(first.send("a", "1"));
    first.threads.advance(Duration.ofMinutes(50));

    BroadcastFixture.Instance second = start();
    second.threads.advance(Duration.ofMinutes(55));
    assertThat(fixture.tasks()).hasSize(1);

    second.threads.advance(Duration.ofMinutes(11));
    assertThat(fixture.tasks()).isEmpty();
  }

  @Test
  void runsConflictingCallbacksInControlChannelOrder() {
    BroadcastFixture.Instance instance = start();
    for (int i = 1; i <= 20; i++) {
      instance.send(i % 2 == 0 ? "a" : "b", Integer.toString(i));
    }
    instance.threads.pump();

    List<String> onControl =
        fixture.wal.messagesOn(CONTROL).stream()
            .map(m -> BroadcastFixture.nameOf(m.body()))
            .toList();
    assertThat(onControl).hasSize(20);
    for (int parity = 0; parity < 2; parity++) {
      int expected = parity;
      assertThat(instance.applied.stream().filter(n -> Integer.parseInt(n) % 2 == expected))
          .containsExactlyElementsOf(
              onControl.stream().filter(n -> Integer.parseInt(n) % 2 == expected).toList());
    }
  }

  @Test
  void closeFailsRunningAndQueuedBroadcasts() {
    BroadcastFixture.Instance instance = start();
    instance.failingCallback = "7";
    CompletableFuture<BroadcastResult> running = instance.send("a", "7");
    CompletableFuture<BroadcastResult> queued = instance.send("a", "8");
    instance.threads.pump();

    instance.broadcaster.close();
    instance.broadcaster.close();

    assertCode(running, ErrorCode.SERVICE_UNAVAILABLE);
    assertCode(queued, ErrorCode.SERVICE_UNAVAILABLE);
  }

  @Test
  void closeFailsBroadcastThatJustStarted() {
    BroadcastFixture.Instance instance = start();
    BroadcastHandle handle = instance.threads.await(instance.lock("a"));
    CompletableFuture<BroadcastResult> begun = handle.broadcast(message("7"));

    instance.broadcaster.close();

    assertCode(begun, ErrorCode.SERVICE_UNAVAILABLE);
  }

  @Test
  void closeFailsWaitForRecoveredTasks() {
    BroadcastFixture.Instance first = start();
    first.failingCallback = "7";
    first.send("a", "7");
    first.threads.pump();
    BroadcastFixture.Instance second = fixture.new Instance();
    second.failingCallback = "7";
    CompletableFuture<Void> applied = second.recover().broadcaster.whenRecoveredTasksApplied();
    assertThat(applied).isNotDone();

    second.broadcaster.close();

    assertCode(applied, ErrorCode.SERVICE_UNAVAILABLE);
  }

  // Idempotency keys.

  /// Returns a message with a cluster-scoped idempotency key, which is encoded as
  /// `1:0:<clientKey>`.
  private static BroadcastMessage keyed(String name, String clientKey) {
    return message(name)
        .withProperties(
            Map.of(MessageHeader.IDEMPOTENCY_KEY, IdempotencyKey.inCluster(clientKey).encoded()));
  }

  @Test
  void retryReturnsOriginalResultWithoutBroadcasting() {
    BroadcastFixture.Instance instance = start();
    BroadcastResult original = instance.threads.await(instance.send("a", keyed("7", "k")));

    BroadcastResult retry = instance.threads.await(instance.send("renamed", keyed("8", "k")));

    assertThat(retry.id()).isEqualTo(original.id());
    assertThat(retry.copies()).isEqualTo(original.copies());
    assertThat(retry.duplicated()).isEqualTo(message("7").body());
    assertThat(instance.applied).containsExactly("7");
    instance.threads.await(instance.send("renamed", keyed("9", "other")));
    assertThat(instance.applied).containsExactly("7", "9");
  }

  @Test
  void deduplicatesConcurrentRequestsWithDifferentLocks() {
    BroadcastFixture.Instance instance = start();

    List<CompletableFuture<BroadcastResult>> sent = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      sent.add(instance.send("c" + i, keyed(Integer.toString(i + 1), "k")));
    }
    instance.threads.pump();

    assertThat(instance.applied).hasSize(1);
    assertThat(sent.stream().map(future -> future.join().id()).distinct()).hasSize(1);
    assertThat(sent.stream().filter(future -> future.join().duplicated() != null)).hasSize(7);
  }

  @Test
  void retryWaitsForOriginalUntilItsOwnDeadline() {
    BroadcastFixture.Instance instance = start();
    instance.failingCallback = "7";
    CompletableFuture<BroadcastResult> original = instance.send("a", keyed("7", "k"));
    instance.threads.pump();
    CallContext soon =
        new CallContext(Deadline.after(instance.threads.clock(), Duration.ofMillis(100)), "soon");
    CompletableFuture<BroadcastResult> withDeadline =
        instance
            .broadcaster
            .withResourceKeys(soon, LockPattern.COLLECTION.of("d", "b"))
            .thenCompose(handle -> handle.broadcast(keyed("8", "k")));
    CompletableFuture<BroadcastResult> withoutDeadline = instance.send("b", keyed("8", "k"));

    instance.threads.advance(Duration.ofMillis(200));
    assertCode(withDeadline, ErrorCode.DEADLINE_EXCEEDED);
    assertThat(withoutDeadline).isNotDone();
    instance.threads.await(instance.lock("b"));

    instance.failingCallback = "";
    assertThat(instance.threads.await(withoutDeadline, Duration.ofSeconds(20)).id())
        .isEqualTo(original.join().id());
  }

  @Test
  void recoversIdempotencyKeysInEveryState() {
    BroadcastFixture.Instance first = start();
    BroadcastResult finished = first.threads.await(first.send("a", keyed("7", "done")));
    fixture.wal.failBefore(_ -> true);
    first.send("b", keyed("8", "open"));
    first.threads.pump();

    BroadcastFixture.Instance second = start();
    BroadcastResult retry = second.threads.await(second.send("a", keyed("9", "done")));
    assertThat(retry.id()).isEqualTo(finished.id());
    assertThat(retry.copies()).isEqualTo(finished.copies());

    fixture.wal.failBefore(_ -> false);
    BroadcastResult resumed =
        second.threads.await(second.send("c", keyed("9", "open")), Duration.ofSeconds(20));
    assertThat(resumed.duplicated()).isEqualTo(message("8").body());
    assertThat(second.applied).containsExactly("8");
  }

  @Test
  void recoversIdempotencyKeysAcrossPages() {
    BroadcastFixture.Instance first = start();
    int count = 4100; // More than one page of BroadcastRecovery.

    List<CompletableFuture<BroadcastResult>> sent = new ArrayList<>();
    for (int i = 1; i <= count; i++) {
      sent.add(first.send("c" + i, keyed(Integer.toString(i), "k" + i)));
    }
    first.threads.pump();

    BroadcastFixture.Instance second = start();

    for (int i : new int[] {1, count / 2, count}) {
      BroadcastResult retry = second.threads.await(second.send("a", keyed("9", "k" + i)));
      assertThat(retry.id()).isEqualTo(sent.get(i - 1).join().id());
      assertThat(retry.duplicated()).isEqualTo(message(Integer.toString(i)).body());
    }
    assertThat(second.applied).isEmpty();
  }

  @Test
  void storesKeyedMessageSeparatelyFromTombstone() {
    fixture.config =
        new CoordConfig.Broadcasts(
            /* concurrencyRatio= */ 4,
            Duration.ofMinutes(5),
            /* tombstoneMaxCount= */ 8192,
            Duration.ofHours(1));
    BroadcastFixture.Instance instance = start();
    instance.threads.await(instance.send("a", "7"));
    assertThat(fixture.keys("broadcast/message/")).isEmpty();

    instance.threads.await(instance.send("a", keyed("7", "k")));
    assertThat(fixture.keys("broadcast/message/")).hasSize(1);
    int unkeyed = fixture.stored(BroadcastTaskCodec.PREFIX).getFirst().value().length;
    int keyed = fixture.stored(BroadcastTaskCodec.PREFIX).getLast().value().length;
    assertThat(keyed - unkeyed)
        .isEqualTo((MessageType.DROP_PARTITION.number() + "/1:0:k").length());

    instance.threads.advance(Duration.ofMinutes(70));
    assertThat(fixture.keys("broadcast/")).isEmpty();
  }

  @Test
  void idempotencyKeyExpiresWithTombstone() {
    fixture.config =
        new CoordConfig.Broadcasts(
            /* concurrencyRatio= */ 4,
            Duration.ofMinutes(5),
            /* tombstoneMaxCount= */ 8192,
            Duration.ofHours(1));
    BroadcastFixture.Instance instance = start();
    BroadcastResult first = instance.threads.await(instance.send("a", keyed("7", "k")));

    instance.threads.advance(Duration.ofMinutes(70));
    BroadcastResult second = instance.threads.await(instance.send("a", keyed("8", "k")));

    assertThat(second.id()).isNotEqualTo(first.id());
    assertThat(instance.applied).containsExactly("7", "8");
  }

  @Test
  void keysOfDifferentScopesDoNotCollide() {
    assertThat(IdempotencyKey.inCluster("").isNone()).isTrue();
    assertThat(IdempotencyKey.inCluster("2:5:x").encoded()).isEqualTo("1:0:2:5:x");
    assertThat(IdempotencyKey.inDatabase(new DatabaseId(5), "x").encoded()).isEqualTo("2:5:x");
    assertThat(IdempotencyKey.inCollection(new CollectionId(5), "x").encoded()).isEqualTo("3:5:x");
  }
}
