package io.elanus.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.node.ClusterProcess;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests Strong reads of a collection with one shard, which take no timestamp if the WAL is in the
/// object store (rule C-13). The collection of a [Simulation] has two shards. Odd seeds run three
/// processes with all roles.
@Tag("full")
class ObjectWalSimulationTest {
  @Test
  void strongReadOfOneShardDoesNotWaitForAnUpload() {
    var run = new SingleShardRun(/* seed= */ 1, /* replicas= */ 1, SingleShardRun.OBJECT_WAL);
    run.await(run.insert(1));
    run.cluster
        .processes()
        .keySet()
        .forEach(machine -> run.network.partition(machine, SimObjects.HOST));
    CompletableFuture<?> stuck = run.insert(2);
    run.scheduler.run(Duration.ofSeconds(1), () -> false);

    assertThat(run.await(run.read())).containsExactly(1L);

    run.scheduler.run(Duration.ofSeconds(7), () -> false);
    assertThat(run.cluster.processes().values()).allMatch(SimCluster::isReady);
    assertThat(stuck).isNotDone();
    run.cluster.heal();
    run.await(run.insert(3));
    assertThat(run.await(run.read())).containsExactly(1L, 2L, 3L);
  }

  @Test
  void nodesKeepTheirWorkAndServeReadsWithoutTheMetadataStore() {
    var run = new SingleShardRun(/* seed= */ 1, /* replicas= */ 1, SingleShardRun.OBJECT_WAL);
    run.await(run.insert(1));
    run.scheduler.run(Duration.ofSeconds(1), () -> false);
    var ids = run.cluster.processes().values().stream().map(ClusterProcess::id).toList();

    run.cluster.interruptMetaStore(Duration.ofSeconds(20));

    for (int second = 0; second < 30; second++) {
      CompletableFuture<List<Long>> read = run.read();
      run.scheduler.run(Duration.ofSeconds(2), read::isDone);
      assertThat(read).as("after %s s", second).isCompletedWithValue(List.of(1L));
      run.scheduler.run(Duration.ofSeconds(1), () -> false);
    }
    run.await(run.insert(2));
    assertThat(run.cluster.processes().values()).map(ClusterProcess::id).isEqualTo(ids);
    assertThat(run.violations.all()).isEmpty();
  }

  static LongStream seeds() {
    return SimRuns.seeds(1, 8);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void strongReadsSeeEveryKeyThatWasAcknowledgedOrReadBefore(long seed) {
    var run =
        new SingleShardRun(seed, /* replicas= */ seed % 3 == 0 ? 1 : 2, SingleShardRun.OBJECT_WAL);
    Set<Long> known = new TreeSet<>();
    List<Long> missed = new ArrayList<>();
    long[] next = {0};
    Supplier<CompletableFuture<?>> write =
        () -> {
          long key = ++next[0];
          return run.insert(key).thenRun(() -> known.add(key));
        };
    Supplier<CompletableFuture<?>> read =
        () -> {
          Set<Long> required = new TreeSet<>(known);
          return run.read()
              .thenAccept(keys -> {
                keys.forEach(required::remove);
                missed.addAll(required);
                known.addAll(keys);
              });
        };
    List.of(write, write, read, read).forEach(run::repeat);
    FaultInjector faults = new FaultInjector(run.scheduler, run.cluster, run.rng.split("faults"));

    faults.start();
    run.scheduler.run(Duration.ofSeconds(15), () -> false);
    faults.stop();
    int before = known.size();
    run.scheduler.run(Duration.ofSeconds(90), () -> known.size() > before + 20);

    assertThat(missed).isEmpty();
    assertThat(known).hasSizeGreaterThan(before + 20);
    assertThat(run.violations.all()).isEmpty();
  }
}
