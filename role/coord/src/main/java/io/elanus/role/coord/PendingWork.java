package io.elanus.role.coord;

import io.elanus.role.coord.balance.ChannelAssigner;
import io.elanus.role.coord.balance.ChannelView;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.role.coord.replication.Replicator;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Finds the background work that is running or due anywhere in the cluster.
///
/// The stages of that work run on different loops and nodes, so they cannot be read at one instant.
/// Instead, a stage stays busy until it has handed its work on, and the stages are read one after
/// another in the direction of that flow. Work that leaves one is then found in a later one.
///
/// Thread-safe.
record PendingWork(
    ChannelAssigner channels,
    Broadcaster broadcaster,
    DataCoord dataCoord,
    QueryCoord queryCoord,
    ImportCoord importCoord,
    Replicator replicator) {
  private static final int MAX_REPORTED = 100;

  /// Describes the work of the first busy stage; empty if there is none.
  CompletableFuture<List<String>> find() {
    // Two rounds, because work also flows backwards: a broadcast can seal segments, and an index
    // build can lead to a broadcast.
    return firstBusy(List.of(this::round, this::round, replicator::pendingWork))
        .thenApply(work -> work.stream().limit(MAX_REPORTED).toList());
  }

  private CompletableFuture<List<String>> round() {
    return firstBusy(
        List.of(this::flushes, this::broadcasts, () -> dataCoord.loop().supply(this::onDataLoop)));
  }

  private static CompletableFuture<List<String>> firstBusy(
      List<Supplier<CompletableFuture<List<String>>>> stages) {
    CompletableFuture<List<String>> found = CompletableFuture.completedFuture(List.of());
    for (Supplier<CompletableFuture<List<String>>> stage : stages) {
      found =
          found.thenCompose(
              work -> work.isEmpty() ? stage.get() : CompletableFuture.completedFuture(work));
    }
    return found;
  }

  private CompletableFuture<List<String>> flushes() {
    return channels.views().thenApply(PendingWork::flushesOf);
  }

  private static List<String> flushesOf(List<ChannelView> views) {
    List<String> work = new ArrayList<>();
    for (ChannelView view : views) {
      if (view.node() == null || view.lastTick() == null) {
        work.add("reach an owner of channel " + view.pchannel());
      } else if (view.flushing()) {
        work.add("flush channel " + view.pchannel());
      }
    }
    return work;
  }

  private CompletableFuture<List<String>> broadcasts() {
    return broadcaster
        .tasks()
        .thenApply(tasks -> tasks.stream().map(task -> "broadcast " + task.type()).toList());
  }

  private List<String> onDataLoop() {
    List<String> work = new ArrayList<>(importCoord.pendingWork());
    work.addAll(queryCoord.pendingWork());
    work.addAll(dataCoord.pendingWork());
    return work.isEmpty() ? dataCoord.startDueWork() : work;
  }
}
