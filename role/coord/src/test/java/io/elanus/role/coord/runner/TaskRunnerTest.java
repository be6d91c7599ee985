package io.elanus.role.coord.runner;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.NodeId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests fairness, yielding, the choice of nodes and cancellation with a kind of task that has one
/// slot per database and four per node. Collection `n` is in database `n / 100`.
class TaskRunnerTest {
  private static final Duration FOREVER = Duration.ofDays(30);
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final TaskKind KIND =
      new TaskKind("test", FOREVER, new ExponentialBackoff(SECOND, MINUTE));
  private static final NodeId FIRST_NODE = new NodeId(3);

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final List<TestTask> tasks = new ArrayList<>();

  private static final class MemoryLog implements AttemptLog {
    private final CollectionId collection;
    TaskAttempts history = TaskAttempts.none(0);

    MemoryLog(CollectionId collection) {
      this.collection = collection;
    }

    @Override
    public CollectionId collection() {
      return collection;
    }

    @Override
    public Map<?, TaskAttempts> read() {
      return Map.of(this, history);
    }

    @Override
    public CompletableFuture<?> update(UnaryOperator<TaskAttempts> next) {
      history = next.apply(history);
      return CompletableFuture.completedFuture(null);
    }
  }

  /// Each attempt succeeds after `duration`, unless `errorOn` returns an error for its node.
  private final class TestTask extends Task<Boolean> {
    final MemoryLog log;
    final Duration duration;
    final List<DataNodeService> nodes = new ArrayList<>();
    Function<DataNodeService, @Nullable ErrorCode> errorOn = _ -> null;
    Cancellation attempt = Cancellation.NONE;
    CompletableFuture<Void> result = new CompletableFuture<>();
    boolean isNeeded = true;
    int failures;

    TestTask(MemoryLog log, Duration duration) {
      super(KIND, log, "test");
      this.log = log;
      this.duration = duration;
    }

    boolean isRunning() {
      return !nodes.isEmpty() && !attempt.isCancelled() && !result.isDone();
    }

    @Override
    protected boolean isNeeded() {
      return isNeeded;
    }

    @Override
    protected CompletableFuture<Boolean> send(
        DataNodeService node, CallContext context, long firstId) {
      nodes.add(node);
      attempt = context.cancellation();
      ErrorCode error = errorOn.apply(node);
      return error == null
          ? fixture.dataCoord.loop().scheduler().delay(duration).thenApply(_ -> true)
          : CompletableFuture.failedFuture(DbException.of(error).causedBy(new ConnectException()));
    }

    @Override
    protected CompletableFuture<?> commit(Boolean response) {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    protected boolean onFailure(DbException error, int times) {
      failures++;
      return true;
    }
  }

  /// Submits a task, which starts when the clock is next advanced.
  private TestTask submit(long collection, Duration duration) {
    CollectionId id = new CollectionId(collection);
    CollectionMeta model = fixture.collection();
    fixture.catalog.collections.put(
        id,
        new CollectionMeta(
            new CollectionMeta.Owner(new DatabaseId(collection / 100), "db", id),
            model.schema(),
            model.vchannels(),
            model.partitions(),
            model.options(),
            HybridTs.ZERO,
            HybridTs.ZERO));
    TestTask task = new TestTask(new MemoryLog(id), duration);
    tasks.add(task);
    task.result = fixture.dataCoord.runner().run(task);
    return task;
  }

  private List<TestTask> submitToNineCollections(Duration duration) {
    return LongStream.range(100, 109).mapToObj(id -> submit(id, duration)).toList();
  }

  private List<Long> runningCollections() {
    return tasks.stream()
        .filter(TestTask::isRunning)
        .map(task -> task.log.collection().value())
        .toList();
  }

  private FakeDataNode addNode() {
    FakeDataNode node = new FakeDataNode(fixture.objects);
    fixture.dataNodes.add(new NodeId(4), node);
    return node;
  }

  @Test
  void servesCollectionsRoundRobin() {
    List<TestTask> many = IntStream.range(0, 4).mapToObj(_ -> submit(100, SECOND)).toList();
    TestTask other = submit(101, SECOND);

    fixture.threads.advance(Duration.ofMillis(2500));

    assertThat(other.result).isCompleted();
    assertThat(many).filteredOn(task -> task.result.isDone()).hasSize(1);
  }

  @Test
  void longTaskBlocksOnlyItsOwnCollection() {
    LongStream.of(100, 100, 101).forEach(id -> submit(id, FOREVER));
    fixture.threads.advance(SECOND);
    assertThat(runningCollections()).containsExactly(100L);

    fixture.threads.advance(MINUTE);

    assertThat(runningCollections()).containsExactly(100L, 101L);
  }

  @Test
  void anotherDatabaseGetsASlotOfAFullNode() {
    submitToNineCollections(FOREVER);
    fixture.threads.advance(MINUTE);
    assertThat(runningCollections()).hasSize(4);

    TestTask other = submit(200, Duration.ofHours(1));
    fixture.threads.advance(Duration.ofSeconds(6));
    assertThat(runningCollections()).hasSize(4).contains(200L);

    fixture.threads.advance(Duration.ofHours(1));
    assertThat(other.result).isCompleted();
    assertThat(other.nodes).as("it never yields to the larger database").hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 100})
  void shortTaskPassesLongTasksOfAnyNumberOfDatabases(int step) {
    IntStream.range(0, 9).forEach(i -> submit(100 + (long) i * step, FOREVER));
    fixture.threads.advance(Duration.ofHours(1));

    TestTask other = submit(150, SECOND);
    fixture.threads.advance(Duration.ofSeconds(10));

    assertThat(other.result).isCompleted();
  }

  @Test
  void longTasksFinishAmidShortOnesAndYieldingIsNoFailure() {
    List<TestTask> slow = submitToNineCollections(Duration.ofMinutes(5));

    for (int i = 0; i < 180; i++) {
      submit(150, SECOND);
      submit(200, SECOND);
      fixture.threads.advance(Duration.ofSeconds(10));
      assertThat(slow).allMatch(task -> task.log.history.failures() == 0 && task.failures == 0);
    }

    assertThat(slow).allMatch(task -> task.result.isDone()).anyMatch(task -> task.nodes.size() > 1);
  }

  @Test
  void longTaskYieldsMemoryToAnotherDatabase() {
    TestTask slow = submit(100, Duration.ofHours(1));
    fixture.threads.advance(MINUTE);

    TestTask other = submit(200, SECOND);
    other.errorOn = _ -> slow.isRunning() ? ErrorCode.RATE_LIMIT : null;
    fixture.threads.advance(Duration.ofSeconds(5));
    assertThat(other.result).isCompleted();

    fixture.threads.advance(Duration.ofHours(2));
    assertThat(slow.result).isCompleted();
  }

  @ParameterizedTest
  @EnumSource(
      names = {
        "NODE_NOT_AVAILABLE",
        "SERVICE_UNAVAILABLE",
        "RATE_LIMIT",
        "MEMORY_LIMIT_EXCEEDED",
        "DISK_LIMIT_EXCEEDED",
        "IO_FAILED"
      })
  void movesFromAFaultyNodeWithoutAFailure(ErrorCode error) {
    FakeDataNode healthy = addNode();
    TestTask task = submit(100, MINUTE);
    task.errorOn = node -> node.equals(healthy) ? null : error;

    fixture.threads.pump();

    assertThat(task.nodes).containsExactly(fixture.dataNode, healthy);
    assertThat(task.failures).isZero();
    assertThat(task.log.history).isEqualTo(TaskAttempts.none(0).withRunning(true));
  }

  @Test
  void taskThatWasRejectedBeforeARestartTriesEachNodeOnce() {
    FakeDataNode second = addNode();
    TestTask task = submit(100, MINUTE);
    task.log.history = TaskAttempts.none(0).rejectedFor("too large");
    // The limit ends an immediate retry, which would otherwise never let the pump return.
    task.errorOn = _ -> task.nodes.size() < 10 ? ErrorCode.MEMORY_LIMIT_EXCEEDED : null;

    fixture.threads.pump();

    assertThat(task.nodes).containsExactly(fixture.dataNode, second);
    assertThat(task.result).isCompletedExceptionally();
  }

  @Test
  void quarantinedTaskMovesAfterItsDelay() {
    FakeDataNode healthy = addNode();
    TestTask task = submit(100, SECOND);
    for (int i = 0; i < 5; i++) {
      task.log.history = task.log.history.failed("crashed");
    }
    task.errorOn = node -> node.equals(healthy) ? null : ErrorCode.DISK_LIMIT_EXCEEDED;

    fixture.threads.advance(MINUTE);
    assertThat(task.nodes).containsExactly(fixture.dataNode);

    fixture.threads.advance(Duration.ofMinutes(10));
    assertThat(task.nodes).containsExactly(fixture.dataNode, healthy);
  }

  @Test
  void backsOffOnceEveryNodeHasFailed() {
    addNode();
    TestTask task = submit(100, MINUTE);
    task.errorOn = _ -> ErrorCode.DISK_LIMIT_EXCEEDED;

    fixture.threads.pump();

    assertThat(task.nodes).hasSize(2);
    assertThat(task.failures).isOne();
  }

  @Test
  void movesFromANodeThatHasLeftWithoutResponding() {
    TestTask task = submit(100, FOREVER);
    fixture.threads.pump();
    fixture.dataNodes.remove(FIRST_NODE);
    fixture.threads.advance(MINUTE);

    FakeDataNode next = addNode();
    fixture.threads.pump();

    assertThat(task.nodes).containsExactly(fixture.dataNode, next);
    assertThat(task.failures).isZero();
  }

  @Test
  void avoidsADrainingNode() {
    FakeDataNode other = addNode();
    fixture.dataNodes.stop(FIRST_NODE);

    TestTask task = submit(100, MINUTE);
    fixture.threads.pump();

    assertThat(task.nodes).containsExactly(other);
  }

  @Test
  void leavesADrainingNodeWithoutAFailureOnceThereIsAnother() {
    TestTask task = submit(100, FOREVER);
    fixture.threads.pump();
    fixture.dataNodes.stop(FIRST_NODE);
    fixture.threads.advance(SECOND);
    assertThat(task.nodes).containsExactly(fixture.dataNode);

    FakeDataNode other = addNode();
    fixture.threads.pump();
    fixture.dataNodes.remove(FIRST_NODE);
    fixture.threads.pump();

    assertThat(task.nodes).containsExactly(fixture.dataNode, other);
    assertThat(task.log.history.failures()).isZero();
  }

  @Test
  void cancellationReachesBackingOffRunningAndQueuedTasks() {
    submit(100, MINUTE).errorOn = _ -> ErrorCode.IO_FAILED;
    TestTask running = submit(100, MINUTE);
    submit(100, MINUTE);
    fixture.threads.pump();

    tasks.forEach(task -> task.isNeeded = false);
    fixture.dataCoord.runner().cancelObsolete(new CollectionId(100));
    fixture.threads.pump();

    assertThat(running.attempt.isCancelled()).isTrue();
    assertThat(tasks).allMatch(task -> task.result.isCompletedExceptionally());
    assertThat(tasks).allMatch(task -> task.log.history.equals(TaskAttempts.none(0)));
    assertThat(tasks).extracting(task -> task.nodes.size()).containsExactly(1, 1, 0);
  }

  @Test
  void laterTasksAvoidANodeWithIoErrorsForAWhile() {
    FakeDataNode healthy = addNode();
    submit(100, SECOND).errorOn = node -> node.equals(healthy) ? null : ErrorCode.IO_FAILED;
    fixture.threads.advance(SECOND.multipliedBy(2));

    TestTask next = submit(100, SECOND);
    fixture.threads.advance(MINUTE);
    TestTask last = submit(100, SECOND);
    fixture.threads.pump();

    assertThat(next.nodes).containsExactly(healthy);
    assertThat(last.nodes).containsExactly(fixture.dataNode);
  }

  @ParameterizedTest
  @EnumSource(names = {"DEADLINE_EXCEEDED", "UNEXPECTED", "DATA_INTEGRITY"})
  void countedFailureIsRetriedOnAnotherNode(ErrorCode error) {
    FakeDataNode healthy = addNode();
    TestTask task = submit(100, SECOND);
    task.errorOn = node -> node.equals(healthy) ? null : error;

    fixture.threads.advance(MINUTE);

    assertThat(task.nodes).containsExactly(fixture.dataNode, healthy);
    assertThat(task.failures).isOne();
  }
}
