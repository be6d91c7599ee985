package io.elanus.role.coord.scrub;

import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectVerifier.Format;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A segment or another object that the metadata references.
///
/// @param segment the segment that this is, or that an index belongs to; otherwise null
/// @param sizeBytes the recorded size, or 0 if there is none
/// @param summary null for an index or a file resource
/// @param contents describes the data for an operator
public record DataFile(
    Format format,
    String path,
    @Nullable SegmentMeta segment,
    long sizeBytes,
    @Nullable ContentSummary summary,
    Supplier<String> contents) {

  /// Returns the files that the reads and snapshots of a collection need, by path.
  public static SortedMap<String, DataFile> listAll(
      CollectionMeta collection,
      Collection<SegmentRecord> records,
      Collection<DeltaLogMeta> deltas,
      List<SnapshotMeta> snapshots) {
    SortedMap<String, DataFile> files = new TreeMap<>();
    Consumer<DataFile> add = file -> files.putIfAbsent(file.path, file);
    String owner = "collection " + collection.owner().databaseName() + "." + collection.name();
    for (SegmentRecord record : records) {
      if (record.isLive()) {
        SegmentMeta segment = record.meta();
        add.accept(of(segment, owner));
        segment.indexes().stream()
            .filter(index -> !index.path().isEmpty())
            .map(index ->
                new DataFile(
                    Format.INDEX,
                    index.path(),
                    segment,
                    index.sizeBytes(),
                    /* summary= */ null,
                    () -> "an index of " + owner))
            .forEach(add);
      }
    }
    deltas.forEach(delta -> add.accept(of(delta, owner)));
    for (SnapshotMeta snapshot : snapshots) {
      String name = "snapshot " + snapshot.name() + " of " + owner;
      snapshot.contents().segments().forEach(segment -> add.accept(of(segment, name)));
      snapshot.contents().deltas().forEach(delta -> add.accept(of(delta, name)));
    }
    return files;
  }

  /// Describes the server's copy of a file resource.
  public static DataFile of(FileResourceMeta resource) {
    return new DataFile(
        Format.FILE_RESOURCE,
        resource.contentPath(),
        /* segment= */ null,
        /* sizeBytes= */ 0,
        /* summary= */ null,
        () -> "file resource " + resource.name() + ", a copy of " + resource.path());
  }

  private static DataFile of(SegmentMeta segment, String owner) {
    SegmentStats stats = segment.stats();
    return new DataFile(
        Format.SEGMENT,
        segment.path(),
        segment,
        stats.sizeBytes(),
        stats.summary(),
        () -> describe(stats.rows() + " rows", owner, stats.minTs(), stats.maxTs()));
  }

  private static DataFile of(DeltaLogMeta delta, String owner) {
    return new DataFile(
        Format.DELTA_LOG,
        delta.path(),
        /* segment= */ null,
        /* sizeBytes= */ 0,
        delta.summary(),
        () -> describe(delta.entries() + " deletes", owner, delta.minTs(), delta.maxTs()));
  }

  private static String describe(String amount, String owner, HybridTs from, HybridTs to) {
    return "%s of %s, written from %s to %s".formatted(amount, owner, timeOf(from), timeOf(to));
  }

  /// Returns the approximate time of a write, for reports.
  public static Instant timeOf(HybridTs ts) {
    return Instant.ofEpochMilli(ts.physicalMs());
  }
}
