package io.elanus.role.coord.world;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.Done;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Answers tasks when the test says so (or at once), with objects of a byte.
public final class FakeDataNode implements DataNodeService {
  /// A task that waits for its end.
  public record Build(BuildIndex request, CompletableFuture<IndexBuilt> reply) {}

  public record Merge(Compact request, CompletableFuture<Compacted> reply) {}

  public record Check(CheckFile request, CompletableFuture<FileChecked> reply) {}

  public record Write(ImportFile request, CompletableFuture<FileImported> reply) {}

  /// The cancellation of every build, compaction, check and import so far.
  public final List<Cancellation> cancellations = new ArrayList<>();

  public final List<Build> builds = new ArrayList<>();
  public final List<Merge> merges = new ArrayList<>();
  public final List<Check> checks = new ArrayList<>();
  public final List<Write> writes = new ArrayList<>();
  public final List<HybridTs> stopped = new ArrayList<>();

  /// Rows of each file that is imported, and into how many segments a shard they go.
  public int fileRows = 100;

  public int segmentsPerShard = 1;
  public boolean auto = true;
  public @Nullable DbException failure;
  public int compactedRows = -1;
  public int started;
  private final ObjectStore objects;

  public FakeDataNode(ObjectStore objects) {
    this.objects = objects;
  }

  @Override
  public CompletableFuture<Done> stopImport(CallContext context, StopImport request) {
    stopped.add(request.ts());
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public CompletableFuture<IndexBuilt> buildIndex(CallContext context, BuildIndex request) {
    Build build = new Build(request, new CompletableFuture<>());
    builds.add(build);
    started++;
    cancellations.add(context.cancellation());
    if (auto) {
      finish(build);
    }
    return build.reply();
  }

  public void finish(Build build) {
    builds.remove(build);
    if (failure != null) {
      build.reply().completeExceptionally(failure);
      return;
    }
    objects.put(build.request().path(), new byte[] {1});
    build
        .reply()
        .complete(
            new IndexBuilt(
                new SegmentIndexMeta(
                    build.request().index().id(),
                    build.request().index().fieldId(),
                    build.request().path(),
                    1,
                    build.request().segment().stats().rows())));
  }

  @Override
  public CompletableFuture<FileImported> restoreSegment(
      CallContext context, RestoreSegment request) {
    started++;
    if (failure != null) {
      return CompletableFuture.failedFuture(failure);
    }
    SegmentMeta from = request.from().segment();
    String path = request.place().folder(request.id());
    objects.put(path + "/manifest", new byte[] {1});
    return CompletableFuture.completedFuture(
        new FileImported(
            List.of(
                SegmentMeta.written(
                    request.id(), request.place(), path, from.stats().at(request.ts())))));
  }

  @Override
  public CompletableFuture<Compacted> compact(CallContext context, Compact request) {
    Merge merge = new Merge(request, new CompletableFuture<>());
    merges.add(merge);
    started++;
    cancellations.add(context.cancellation());
    if (auto) {
      finish(merge);
    }
    return merge.reply();
  }

  public void finish(Merge merge) {
    merges.remove(merge);
    if (failure != null) {
      merge.reply().completeExceptionally(failure);
      return;
    }
    Compact request = merge.request();
    for (SegmentMeta input : request.inputs()) {
      if (objects.list(input.path() + "/").isEmpty()) {
        merge
            .reply()
            .completeExceptionally(
                DbException.described(ErrorCode.SEGMENT_LOAD_FAILED, input.path()));
        return;
      }
    }
    int rows =
        compactedRows >= 0
            ? compactedRows
            : request.inputs().stream().mapToInt(s -> s.stats().rows()).sum();
    HybridTs minTs = HybridTs.MAX;
    HybridTs maxTs = HybridTs.ZERO;
    for (SegmentMeta input : request.inputs()) {
      minTs = HybridTs.min(minTs, input.stats().minTs());
      maxTs = HybridTs.max(maxTs, input.stats().maxTs());
    }
    int schemaVersion = request.collection().schema().version();
    List<SegmentMeta> written = new ArrayList<>();
    int parts = request.outputs().size();
    for (int i = 0; i < parts; i++) {
      int part = rows * (i + 1) / parts - rows * i / parts;
      Compact.Output output = request.outputs().get(i);
      if (part > 0) {
        objects.put(output.path() + "/manifest", new byte[] {1});
        written.add(
            SegmentMeta.written(
                    output.id(),
                    request.inputs().getFirst().place(),
                    output.path(),
                    new SegmentStats(part, 10L * part, minTs, maxTs, schemaVersion, List.of()))
                .withDeletesApplied(output.readTs()));
      }
    }
    merge.reply().complete(new Compacted(written));
  }

  @Override
  public CompletableFuture<FileChecked> checkFile(CallContext context, CheckFile request) {
    Check check = new Check(request, new CompletableFuture<>());
    checks.add(check);
    started++;
    cancellations.add(context.cancellation());
    if (auto) {
      finish(check);
    }
    return check.reply();
  }

  public void finish(Check check) {
    checks.remove(check);
    if (failure != null) {
      check.reply().completeExceptionally(failure);
    } else {
      check.reply().complete(new FileChecked(fileRows, 10L * fileRows));
    }
  }

  @Override
  public CompletableFuture<FileImported> importFile(CallContext context, ImportFile request) {
    Write write = new Write(request, new CompletableFuture<>());
    writes.add(write);
    started++;
    cancellations.add(context.cancellation());
    if (auto) {
      finish(write);
    }
    return write.reply();
  }

  @Override
  public CompletableFuture<FileImported> stampSegments(CallContext context, StampSegments request) {
    return CompletableFuture.completedFuture(
        new FileImported(
            request.segments().stream().map(one -> stamped(one, request.ts())).toList()));
  }

  private static SegmentMeta stamped(SegmentMeta segment, HybridTs ts) {
    return segment.withStats(segment.stats().at(ts));
  }

  /// The file's rows, spread evenly over all segments.
  public void finish(Write write) {
    writes.remove(write);
    if (failure != null) {
      write.reply().completeExceptionally(failure);
      return;
    }
    ImportFile request = write.request();
    List<VChannel> shards = request.collection().vchannels();
    int count = segmentsPerShard * shards.size();
    List<SegmentMeta> made = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      SegmentId id = new SegmentId(request.output().segmentIds().first() + i);
      SegmentMeta.Place place =
          new SegmentMeta.Place(
              request.collection().id(), request.partitionId(), shards.get(i % shards.size()));
      String path = place.folder(id);
      objects.put(path + "/manifest", new byte[] {1});
      HybridTs ts = request.output().ts();
      int rows = fileRows / count;
      made.add(
          SegmentMeta.written(
              id, place, path, new SegmentStats(rows, 10L * rows, ts, ts, 1, List.of())));
    }
    write.reply().complete(new FileImported(made));
  }
}
