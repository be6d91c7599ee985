package io.elanus.role.coord.broadcast;

import static io.elanus.role.coord.broadcast.BroadcastFixture.CONTROL;
import static io.elanus.role.coord.broadcast.BroadcastFixture.message;
import static io.elanus.role.coord.broadcast.BroadcastFixture.nameOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.random.Rng;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.WalMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Runs seeded random broadcasts under failed appends, lost store responses and crashes. Checks
/// that successful broadcasts happened exactly once, that each is complete or absent, that
/// conflicting callbacks ran in control channel order, and that no lock leaked.
///
/// In the [BroadcastFixture], `send("a", "7")` locks collection `a` and appends three copies of the
/// message named 7: to the control channel and two shards. Its callback stores `effect/7` and adds
/// the name to `applied`.
class BroadcastSimulationTest {
  private static final int SEEDS = 60;
  private static final int COLLECTIONS = 4;

  @Test
  void keepsInvariantsUnderRandomFaults() {
    for (int seed = 0; seed < SEEDS; seed++) {
      new Run(seed).run();
    }
  }

  private static final class Run {
    private final int seed;
    private final Rng rng;
    private final BroadcastFixture fixture = new BroadcastFixture();
    private final Map<String, String> collectionOf = new TreeMap<>();
    private final Map<String, CompletableFuture<BroadcastResult>> sent = new TreeMap<>();
    private final List<String> applied = new ArrayList<>();
    private BroadcastFixture.Instance instance;
    private int lastName = 100;

    Run(int seed) {
      this.seed = seed;
      this.rng = new Rng(seed);
      this.instance = startInstance();
    }

    private BroadcastFixture.Instance startInstance() {
      return fixture.new Instance(new TestThreads(new Rng(rng.nextLong()))).recover();
    }

    void run() {
      Rng faults = rng.split("faults");
      fixture.wal.failBefore(_ -> faults.nextInt(5) == 0);
      fixture.wal.failAfter(_ -> faults.nextInt(5) == 0);
      for (int i = 0; i < 120; i++) {
        act();
      }
      fixture.wal.failBefore(_ -> false);
      fixture.wal.failAfter(_ -> false);
      fixture.meta.failNext(0, DbException.of(ErrorCode.IO_FAILED));
      instance.threads.advance(Duration.ofMinutes(1));
      applied.addAll(instance.applied);
      check();
    }

    private void act() {
      switch (rng.nextInt(12)) {
        case 0, 1, 2 -> send();
        case 3 -> fixture.meta.failNext(1, DbException.of(ErrorCode.TOO_MANY_REQUESTS));
        case 4 -> fixture.meta.failNextAfterApply(1, DbException.of(ErrorCode.IO_FAILED));
        case 5 -> instance.threads.advance(Duration.ofMillis(rng.nextInt(200)));
        case 6 -> {
          if (rng.nextInt(4) == 0) {
            crash();
          }
        }
        default -> {
          for (int i = rng.nextInt(30); i > 0; i--) {
            instance.threads.step();
          }
        }
      }
    }

    private void send() {
      String name = Integer.toString(++lastName);
      String collection = "c" + rng.nextInt(COLLECTIONS);
      collectionOf.put(name, collection);
      sent.put(name, instance.send(collection, message(name)));
    }

    /// Clears pending store faults and replaces the coordinator.
    private void crash() {
      fixture.meta.failNext(0, DbException.of(ErrorCode.IO_FAILED));
      applied.addAll(instance.applied);
      instance = startInstance();
    }

    private void check() {
      Map<String, Integer> copies = new TreeMap<>();
      for (WalMessage copy : fixture.wal.log()) {
        copies.merge(nameOf(copy.body()), 1, Integer::sum);
      }
      assertThat(copies.values()).as("copies, seed %d", seed).allMatch(count -> count == 3);
      List<String> effects =
          copies.keySet().stream().map(name -> "effect/" + name).sorted().toList();
      assertThat(fixture.keys("effect/")).as("effects, seed %d", seed).isEqualTo(effects);
      sent.forEach((name, future) -> {
        if (future.isDone() && !future.isCompletedExceptionally()) {
          assertThat(copies).as("succeeded, seed %d", seed).containsKey(name);
        } else if (future.isCompletedExceptionally()) {
          assertThat(copies).as("rejected, seed %d", seed).doesNotContainKey(name);
        }
      });
      checkOrder();
      for (int i = 0; i < COLLECTIONS; i++) {
        instance.threads.await(instance.lock("c" + i)).close();
      }
      assertThat(instance.store.lost()).isNotDone();
    }

    private void checkOrder() {
      List<String> onControl =
          fixture.wal.messagesOn(CONTROL).stream().map(copy -> nameOf(copy.body())).toList();
      for (String collection : new TreeSet<>(collectionOf.values())) {
        List<String> expected =
            onControl.stream().filter(name -> collection.equals(collectionOf.get(name))).toList();
        // A callback may run again after a crash, so keep only its first run.
        List<String> seen = new ArrayList<>();
        for (String name : applied) {
          if (collection.equals(collectionOf.get(name)) && !seen.contains(name)) {
            seen.add(name);
          }
        }
        List<String> inOrder = expected.stream().filter(seen::contains).toList();
        assertThat(seen).as("order on %s, seed %d", collection, seed).isEqualTo(inOrder);
      }
    }
  }
}
