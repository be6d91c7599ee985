package io.elanus.role.coord.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/// A DataNode that compacts and matches the keys and timestamps of rows, which it holds in memory.
/// Reading a file that the coordinator has deleted fails the test.
final class ModelDataNode extends FakeDataNode {
  /// A row or a delete.
  record Entry(long key, long ts) {}

  private final ObjectStore objects;
  private final Map<String, List<Entry>> files = new HashMap<>();
  long compactedInputRows;

  ModelDataNode(ObjectStore objects) {
    super(objects);
    this.objects = objects;
  }

  SegmentStats writeSegment(String path, List<Entry> rows) {
    write(path + "/manifest", rows);
    return new SegmentStats(
        rows.size(),
        10L * rows.size(),
        minTs(rows),
        maxTs(rows),
        /* schemaVersion= */ 1,
        List.of());
  }

  void write(String path, List<Entry> entries) {
    objects.put(path, new byte[] {1});
    files.put(path, List.copyOf(entries));
  }

  private List<Entry> read(String path) {
    assertThat(objects.exists(path)).as(path).isTrue();
    return Objects.requireNonNull(files.get(path));
  }

  static HybridTs minTs(List<Entry> entries) {
    return new HybridTs(entries.stream().mapToLong(Entry::ts).min().orElseThrow());
  }

  static HybridTs maxTs(List<Entry> entries) {
    return new HybridTs(entries.stream().mapToLong(Entry::ts).max().orElseThrow());
  }

  /// Returns the segment's rows that are visible at `ts`, and adds the first delete of each earlier
  /// row that is not to `applied`.
  List<Entry> survivors(
      SegmentMeta segment, List<DeltaLogMeta> deltas, HybridTs ts, List<Entry> applied) {
    Map<Long, List<Entry>> deletes = new HashMap<>();
    for (DeltaLogMeta delta : deltas) {
      for (Entry delete : read(delta.path())) {
        deletes.computeIfAbsent(delete.key(), _ -> new ArrayList<>()).add(delete);
      }
    }
    List<Entry> survivors = new ArrayList<>();
    for (Entry row : read(segment.path() + "/manifest")) {
      Entry first = null;
      for (Entry delete : deletes.getOrDefault(row.key(), List.of())) {
        if (row.ts() < delete.ts() && delete.ts() <= (first == null ? ts.value() : first.ts())) {
          first = delete;
        }
      }
      (first == null ? survivors : applied).add(first == null ? row : first);
    }
    return survivors;
  }

  @Override
  public CompletableFuture<Compacted> compact(CallContext context, Compact request) {
    Compact.Output output = request.outputs().getFirst();
    List<Entry> rows = new ArrayList<>();
    for (SegmentMeta input : request.inputs()) {
      compactedInputRows += input.stats().rows();
      rows.addAll(survivors(input, request.deltas(), output.readTs(), new ArrayList<>()));
    }
    if (rows.isEmpty()) {
      return CompletableFuture.completedFuture(new Compacted(List.of()));
    }
    SegmentMeta written =
        SegmentMeta.flushed(
            output.id(),
            request.inputs().getFirst().location(),
            output.path(),
            writeSegment(output.path(), rows));
    return CompletableFuture.completedFuture(
        new Compacted(List.of(written.withDeletesApplied(output.readTs()))));
  }

  @Override
  public CompletableFuture<DeletesMatched> matchDeletes(CallContext context, MatchDeletes request) {
    return CompletableFuture.completedFuture(
        new DeletesMatched(request.inputs().stream().map(i -> resultOf(request, i)).toList()));
  }

  private DeletesMatched.Result resultOf(MatchDeletes request, MatchDeletes.Input input) {
    SegmentMeta segment = input.segment();
    List<Entry> deletes = new ArrayList<>();
    survivors(segment, request.deltas(), request.upTo(), deletes);
    deletes.sort(Comparator.comparingLong(Entry::ts));
    int rows = deletes.size();
    List<HybridTs> quantiles =
        IntStream.rangeClosed(1, rows == 0 ? 0 : 8)
            .mapToObj(i -> new HybridTs(deletes.get(Math.ceilDiv(i * rows, 8) - 1).ts()))
            .toList();
    if (rows == input.deletedRows()) {
      return new DeletesMatched.Result(segment.id(), rows, quantiles, List.of());
    }
    String path = request.pathPrefix() + segment.id();
    write(path, deletes);
    DeltaLogMeta log =
        new DeltaLogMeta(
            /* id= */ 0,
            segment.location().collectionId(),
            segment.location().vchannel(),
            path,
            rows,
            minTs(deletes),
            maxTs(deletes),
            segment.id());
    return new DeletesMatched.Result(segment.id(), rows, quantiles, List.of(log));
  }
}
