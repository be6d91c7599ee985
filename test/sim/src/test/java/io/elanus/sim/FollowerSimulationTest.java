package io.elanus.sim;

import static io.elanus.sim.SimClient.DATABASE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.server.cluster.Role;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.ListFollowers;
import io.elanus.wire.service.TailService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the delegators that run on the QueryNodes of their replicas (rule C-14).
@Tag("full")
class FollowerSimulationTest {
  private static final Map<String, String> DEFAULT_STALENESS =
      Map.of("common.gracefulTime", "5000");

  private static SingleShardRun start(int replicas, Map<String, String> overrides) {
    Map<String, String> settings = new TreeMap<>(DEFAULT_STALENESS);
    settings.putAll(overrides);
    SingleShardRun run = new SingleShardRun(/* seed= */ 2, replicas, settings);
    run.await(run.insert(1));
    run.pass(Duration.ofSeconds(12));
    return run;
  }

  /// Returns the address of each follower's process.
  private static List<String> followers(SingleShardRun run) {
    List<String> found = new ArrayList<>();
    run.cluster
        .processes()
        .forEach((address, process) -> {
          if (process.isAlive()
              && process.services().get(DelegatorService.class) instanceof DelegatorService node) {
            node.followers(run.context(), new ListFollowers(null, 0))
                .join()
                .followers()
                .forEach(_ -> found.add(address));
          }
        });
    return found;
  }

  private static List<String> addresses(SingleShardRun run, Role role) {
    return run.cluster.machines(role).stream().map(SimMachine::name).toList();
  }

  private static void assertPromptReads(
      SingleShardRun run, ConsistencyLevel level, int seconds, Duration limit) {
    for (int i = 0; i < 10 * seconds; i++) {
      CompletableFuture<List<Long>> read = run.read(level);
      run.scheduler.run(limit, read::isDone);
      assertThat(read).as("read %s", i).isCompletedWithValue(List.of(1L));
      run.pass(Duration.ofMillis(100));
    }
    assertThat(run.violations.all()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"false, 0", "true, 0", "false, 32", "true, 34"})
  void boundedReadsContinueWhileTheOwnerFailsOver(boolean isObjectWal, int idleS) {
    SingleShardRun run = start(2, isObjectWal ? SingleShardRun.OBJECT_WAL : Map.of());
    run.pass(Duration.ofSeconds(idleS));
    List.of("stream-a", "stream-b").forEach(run.cluster::crash);
    CompletableFuture<List<Long>> strong = run.read();

    assertPromptReads(run, ConsistencyLevel.BOUNDED, 1, Duration.ofMillis(150));
    assertThat(strong).isNotDone();
    assertPromptReads(run, ConsistencyLevel.BOUNDED, 7, Duration.ofMillis(150));
    run.await(run.insert(2));
    assertThat(run.await(run.read())).containsExactly(1L, 2L);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void followersWithoutAnOwnerKeepTheStalenessBound(boolean isObjectWal) {
    SingleShardRun run = start(2, isObjectWal ? SingleShardRun.OBJECT_WAL : Map.of());
    for (String node : addresses(run, Role.QUERY_NODE)) {
      addresses(run, Role.STREAMING_NODE).forEach(owner -> run.network.cut(node, owner));
    }
    run.await(run.insert(2));
    CompletableFuture<List<Long>> strong = run.read();
    run.pass(Duration.ofMillis(5_100));
    CompletableFuture<List<Long>> bounded = run.read(ConsistencyLevel.BOUNDED);
    run.pass(Duration.ofSeconds(1));

    assertThat(strong).isNotDone();
    assertThat(bounded).isNotDone();
    assertThat(run.await(run.read(ConsistencyLevel.EVENTUALLY))).containsExactly(1L);
  }

  @Test
  void followersThatMissATruncationAreWatchedAgain() {
    SingleShardRun run = start(2, Map.of());
    for (String node : addresses(run, Role.QUERY_NODE)) {
      addresses(run, Role.STREAMING_NODE).forEach(owner -> run.network.cut(node, owner));
    }
    LongStream.rangeClosed(2, 100).forEach(key -> run.await(run.insert(key)));
    run.pass(Duration.ofSeconds(15));
    run.cluster.heal();
    run.pass(Duration.ofSeconds(20));

    for (int i = 0; i < 8; i++) {
      assertThat(run.await(run.read())).hasSize(100);
    }
    assertThat(followers(run)).hasSize(2);
  }

  @ParameterizedTest
  @EnumSource(names = {"PROXY", "STREAMING_NODE"})
  void nodeWithABrokenLinkLosesItsFollower(Role peer) {
    SingleShardRun run = start(2, Map.of());
    String victim = followers(run).getFirst();
    for (String other : addresses(run, peer)) {
      run.network.cut(peer == Role.PROXY ? other : victim, peer == Role.PROXY ? victim : other);
    }

    assertPromptReads(run, ConsistencyLevel.STRONG, 10, Duration.ofSeconds(1));
    assertThat(followers(run)).hasSize(2).doesNotContain(victim);
    assertThat(run.cluster.processes().values())
        .filteredOn(each -> each.detector().withdrawals() > 0)
        .hasSize(1);
  }

  @Test
  void followerWhoseFetchesKeepFailingIsReplaced() {
    SingleShardRun run = start(2, Map.of());
    Set<Long> broken = new TreeSet<>();
    run.network.refuse(request ->
        request instanceof TailService.FetchTail fetch
            && (broken.contains(fetch.follower())
                || (broken.size() < 2 && broken.add(fetch.follower()))));
    run.await(run.insert(2));
    run.pass(Duration.ofSeconds(1));
    run.await(run.insert(3));
    run.pass(Duration.ofSeconds(430));

    assertThat(broken).hasSize(2);
    assertThat(run.await(run.read())).containsExactly(1L, 2L, 3L);
  }

  @Test
  void laterFollowersRejectAnIteratorThatHasLostAPartition() {
    SingleShardRun run = start(1, Map.of());
    run.await(
        run.proxy()
            .ddl(
                run.context(),
                new DdlRequest.CreatePartition(DATABASE, SingleShardRun.NAME, "other")));
    long snapshot = run.await(page(run, /* snapshot= */ 0)).sessionTs().value();
    run.await(
        run.proxy()
            .ddl(
                run.context(),
                new DdlRequest.Release(DATABASE, SingleShardRun.NAME, List.of("other"))));
    run.load(2);
    run.pass(Duration.ofSeconds(5));

    assertThatThrownBy(() -> run.await(page(run, snapshot))).hasMessageContaining("released");
    run.await(page(run, run.await(page(run, /* snapshot= */ 0)).sessionTs().value()));
  }

  private static CompletableFuture<QueryResponse> page(SingleShardRun run, long snapshot) {
    return run.proxy()
        .query(
            run.context(),
            new QueryRequest(
                new ReadTarget(
                    DATABASE, SingleShardRun.NAME, List.of(), "id > 0", Map.of(), List.of("id")),
                Map.of("iterator", "true", "limit", "10"),
                new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, snapshot)));
  }

  @Test
  void readsContinueWhileTheNumberOfReplicasChanges() {
    SingleShardRun run = start(1, Map.of());
    assertThat(followers(run)).isEmpty();

    for (int replicas : List.of(2, 3, 2, 1)) {
      run.load(replicas);
      assertPromptReads(run, ConsistencyLevel.STRONG, 3, Duration.ofMillis(500));
      assertThat(followers(run)).hasSize(replicas == 1 ? 0 : replicas).doesNotHaveDuplicates();
    }
  }

  @Test
  void nextCoordinatorInheritsTheFollowersOrStopsThem() {
    SingleShardRun run = start(2, Map.of());
    List<String> before = followers(run);
    run.cluster.crashCoordinators();
    assertPromptReads(run, ConsistencyLevel.BOUNDED, 15, Duration.ofMillis(700));
    assertThat(followers(run)).isEqualTo(before);

    for (String coordinator : addresses(run, Role.COORDINATOR)) {
      before.forEach(node -> run.network.cut(coordinator, node));
    }
    run.await(
        run.proxy()
            .ddl(run.context(), new DdlRequest.Release(DATABASE, SingleShardRun.NAME, List.of())));
    run.cluster.crashCoordinators();
    run.cluster.heal();
    assertThat(followers(run)).isEqualTo(before);
    run.pass(Duration.ofSeconds(6));
    assertThat(followers(run)).isEmpty();
  }
}
