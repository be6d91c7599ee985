package io.elanus.role.coord.index;

import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.ListsMeta;
import io.elanus.wire.meta.ListsMeta.Training;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.ListsOffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Decides when the lists that one shard's segments share for one index are trained, and which
/// segments use them. The lists have no object or record of their own: every file that uses them
/// has a copy, and the *current* ones are those of the latest training that a file names.
///
/// | State | Condition | Builds |
/// | --- | --- | --- |
/// | Unshared | No file names a training, and none is due | Each segment trains its own lists |
/// | Due | The shard has outgrown the current lists, or has none | The *trainer* trains new ones |
/// | Current | Otherwise | Segments use the current lists; older files are rebuilt |
///
/// Immutable: a view of the catalog at one time.
final class ShardLists {
  /// Up to this many rows, a search scans all codes.
  private static final long MAX_UNSHARED_ROWS = 1 << 16;

  /// The rows per list at a training. They double until the next one, and searches are cheapest at
  /// about 256.
  private static final int ROWS_PER_LIST = 180;

  /// Longer lists would slow the search of one small partition more than they speed up others.
  private static final int MAX_ROWS_PER_LIST = 1024;

  /// As many as the largest segment has of its own. Assigning a row takes time in proportion.
  private static final int MAX_LISTS = 12_288;

  /// A search reads about 200 pieces of lists from each segment that shares them, and even the
  /// shortest piece costs a group of 32 codes. A segment with fewer rows than this is cheaper to
  /// search by lists of its own.
  private static final int MIN_SEGMENT_ROWS = 1 << 14;

  /// A segment needs this many rows per list to join, which keeps its copy of the centroids within
  /// an eighth of its float32 vectors.
  private static final int MIN_SEGMENT_ROWS_PER_LIST = 2;

  /// The segment of a typical row has at least this many rows per list.
  private static final int TYPICAL_SEGMENT_ROWS_PER_LIST = 8;

  /// Bounds the size of a request.
  private static final int MAX_SAMPLED_SEGMENTS = 512;

  /// The number of files from which a build may take the lists, in case one is unreadable.
  private static final int SOURCES = 3;

  /// Few sizes count as different, so that a flush rarely replaces a trainer that is at work.
  private static final Comparator<SegmentMeta> TRAINER_ORDER =
      Comparator.<SegmentMeta>comparingInt(meta -> -Integer.highestOneBit(rowsOf(meta)))
          .thenComparing(SegmentMeta::id);

  private final IndexMeta index;
  private final List<SegmentRecord> records;

  /// The live segments that are large enough to share, and have vectors as far as is known, in
  /// [#TRAINER_ORDER].
  private final List<SegmentMeta> live = new ArrayList<>();

  private final long rows;
  private final int wantedLists;
  private final @Nullable Training current;

  /// The files that have the current lists, smallest first.
  private final List<SegmentIndexMeta> sources;

  private final @Nullable SegmentRecord trainer;

  /// Evaluates the `records` of a shard, which are in any state and in the order of their ids.
  ///
  /// @param minRows the number of rows below which a segment gets no file
  ShardLists(IndexMeta index, List<SegmentRecord> records, int minRows) {
    this.index = index;
    this.records = records;
    Set<SegmentId> unindexed = new HashSet<>();
    List<SegmentIndexMeta> files = new ArrayList<>();
    for (SegmentRecord record : records) {
      SegmentIndexMeta file = fileOf(record.meta());
      if (record.isLive() && file == null && rowsOf(record.meta()) >= minRows) {
        unindexed.add(record.id());
        live.add(record.meta());
      } else if (record.isLive() && file != null && !file.path().isEmpty()) {
        files.add(file);
        live.add(record.meta());
      }
    }
    // After a merge of all segments, only its inputs have the lists.
    records.stream()
        .filter(record -> record.replacedBy().stream().anyMatch(unindexed::contains))
        .map(record -> fileOf(record.meta()))
        .filter(Objects::nonNull)
        .forEach(files::add);
    live.removeIf(meta -> rowsOf(meta) < MIN_SEGMENT_ROWS);
    live.sort(TRAINER_ORDER);
    rows = live.stream().mapToLong(ShardLists::rowsOf).sum();
    wantedLists = wantedLists();
    current =
        files.stream()
            .map(SegmentIndexMeta::lists)
            .filter(Objects::nonNull)
            .map(ListsMeta::training)
            .max(Comparator.comparingLong(Training::id))
            .orElse(null);
    files.removeIf(file -> !isCurrent(file));
    long newRows = files.stream().mapToLong(file -> listsOf(file).newRows()).sum();
    sources =
        files.stream()
            .filter(file -> listsOf(file).shared())
            .sorted(Comparator.comparingLong(SegmentIndexMeta::sizeBytes))
            .limit(SOURCES)
            .toList();
    SegmentId largest = isDue(newRows) ? live.getFirst().id() : null;
    trainer = records.stream().filter(each -> each.id().equals(largest)).findAny().orElse(null);
  }

  /// Returns the number of lists that a training would ask for, or 0 if it would not pay.
  private int wantedLists() {
    if (rows <= MAX_UNSHARED_ROWS) {
      return 0;
    }
    long smaller = 0;
    int typical = 0;
    for (int size : live.stream().mapToInt(ShardLists::rowsOf).sorted().toArray()) {
      typical = smaller <= rows / 2 ? size : typical;
      smaller += size;
    }
    long lists = Math.min(rows / ROWS_PER_LIST, typical / TYPICAL_SEGMENT_ROWS_PER_LIST);
    return lists >= MAX_LISTS ? MAX_LISTS : lists < rows / MAX_ROWS_PER_LIST ? 0 : (int) lists;
  }

  /// A training follows at least a quarter as many new rows as the last one had, unless the
  /// segments have been merged or most rows deleted, so its cost per row is bounded. It comes early
  /// for a new segment with most of the rows, since few other files then have to be rebuilt.
  private boolean isDue(long newRows) {
    if (wantedLists == 0 || current == null) {
      return wantedLists > 0;
    }
    int lists = current.lists();
    boolean isMerged = fileOf(live.getFirst()) == null && rowsOf(live.getFirst()) >= rows * 3 / 4;
    return rows >= (isMerged ? 1.25 : 2) * current.rows()
        || newRows >= current.rows()
        || (lists > 0
            && (sources.isEmpty() || wantedLists >= 2 * lists || wantedLists <= lists / 4));
  }

  /// Returns whether the file of a live segment should be rebuilt for the sake of its lists.
  boolean isOutdated(SegmentMeta segment) {
    SegmentIndexMeta file = fileOf(segment);
    if (file == null || file.path().isEmpty()) {
      return false;
    }
    return trainer == null
        ? !sources.isEmpty() && joins(segment, current) && !isCurrent(file)
        : trainer.id().equals(segment.id());
  }

  /// Returns whether the first build of a segment should wait, because that of the trainer is about
  /// to yield the shard's first lists. Nothing waits for a trainer that has failed.
  boolean awaitsTraining(SegmentMeta segment) {
    return trainer != null
        && !trainer.id().equals(segment.id())
        && sources.isEmpty()
        && joins(segment, wantedLists)
        && fileOf(trainer.meta()) == null
        && !hasFailed(trainer);
  }

  private boolean hasFailed(SegmentRecord record) {
    TaskAttempts attempts = record.attemptsOf(index.id().value());
    return attempts.failures() > 0 || attempts.rejected();
  }

  /// Returns what the build of a live segment is offered, or null for nothing.
  ///
  /// @param buildId becomes the id of a training
  @Nullable ListsOffer offerFor(SegmentMeta segment, long buildId) {
    // A training must not keep a segment from getting its first file.
    if (trainer != null
        && trainer.id().equals(segment.id())
        && (fileOf(segment) != null || !hasFailed(trainer))) {
      HybridTs newest =
          live.stream().map(meta -> meta.stats().maxTs()).reduce(HybridTs.ZERO, HybridTs::max);
      Training next = new Training(buildId, wantedLists, rows, newest);
      List<SegmentMeta> sampled =
          live.stream()
              .filter(meta -> joins(meta, next))
              .limit(MAX_SAMPLED_SEGMENTS)
              .map(meta -> meta.withIndexes(List.of()))
              .toList();
      return new ListsOffer(next, sampled, /* sources= */ List.of(), /* inputs= */ List.of());
    }
    if (current == null || !joins(segment, current) || (current.lists() > 0 && sources.isEmpty())) {
      return null;
    }
    return new ListsOffer(current, /* sampled= */ List.of(), sources, inputsOf(segment));
  }

  /// Returns the files of the inputs of a merge, with an empty path where they have other lists.
  private List<SegmentIndexMeta> inputsOf(SegmentMeta segment) {
    List<SegmentIndexMeta> inputs = new ArrayList<>();
    for (SegmentRecord record : records) {
      if (record.replacedBy().equals(List.of(segment.id()))) {
        SegmentIndexMeta file = fileOf(record.meta());
        inputs.add(
            file != null && isCurrent(file) && listsOf(file).shared()
                ? file
                : SegmentIndexMeta.withoutFile(index, rowsOf(record.meta())));
      }
    }
    return inputs;
  }

  private static boolean joins(SegmentMeta segment, @Nullable Training training) {
    return training != null && joins(segment, training.lists());
  }

  private static boolean joins(SegmentMeta segment, int lists) {
    return rowsOf(segment) >= Math.max(MIN_SEGMENT_ROWS, MIN_SEGMENT_ROWS_PER_LIST * lists);
  }

  private boolean isCurrent(SegmentIndexMeta file) {
    return file.lists() != null && current != null && file.lists().training().id() == current.id();
  }

  private @Nullable SegmentIndexMeta fileOf(SegmentMeta segment) {
    return IndexFilePolicy.builtIndex(segment, index);
  }

  private static ListsMeta listsOf(SegmentIndexMeta file) {
    return Objects.requireNonNull(file.lists());
  }

  private static int rowsOf(SegmentMeta segment) {
    return segment.stats().rows();
  }
}
