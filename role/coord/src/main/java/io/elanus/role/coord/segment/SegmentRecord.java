package io.elanus.role.coord.segment;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.SegmentId;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SegmentState;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/// The persisted record of a flushed segment.
///
/// | stage | state | replacedBy | notes |
/// | --- | --- | --- | --- |
/// | live | FLUSHED | empty | |
/// | replaced | FLUSHED | set | a view may still read it |
/// | dropped | DROPPED | any | kept while a WAL replay can encounter its rows |
///
/// @param replacedBy the compaction outputs that together hold its rows, or [#NO_ROWS]
/// @param attempts the segment's tasks that have begun but not succeeded
/// @param deletes null if the segment has only its shard's delta logs; see [#knownDeletes]
public record SegmentRecord(
    SegmentMeta meta,
    List<SegmentId> replacedBy,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<TaskAttempts> attempts,
    @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable SegmentDeletes deletes) {
  /// The successor of a segment whose compaction left no rows.
  public static final SegmentId NO_ROWS = new SegmentId(-1);

  public SegmentRecord {
    replacedBy = List.copyOf(replacedBy);
    attempts = attempts == null ? List.of() : List.copyOf(attempts);
  }

  public static SegmentRecord live(SegmentMeta meta) {
    return new SegmentRecord(meta, List.of(), List.of(), /* deletes= */ null);
  }

  public SegmentId id() {
    return meta.id();
  }

  public boolean isLive() {
    return meta.state() == SegmentState.FLUSHED && replacedBy.isEmpty();
  }

  public boolean isReplaced() {
    return meta.state() == SegmentState.FLUSHED && !replacedBy.isEmpty();
  }

  public boolean isDropped() {
    return meta.state() == SegmentState.DROPPED;
  }

  public SegmentRecord withMeta(SegmentMeta newMeta) {
    return new SegmentRecord(newMeta, replacedBy, attempts, deletes);
  }

  public SegmentDeletes knownDeletes() {
    return deletes == null ? SegmentDeletes.NONE : deletes;
  }

  public SegmentRecord withDeletes(SegmentDeletes newDeletes) {
    return new SegmentRecord(
        meta, replacedBy, attempts, newDeletes.equals(SegmentDeletes.NONE) ? null : newDeletes);
  }

  /// Returns this record after a repair has given up the live segments `lost` and the delta logs
  /// `lostDeltas`. A compaction input is live again if all its outputs are lost; while one remains,
  /// it would duplicate rows. After the loss of a delta log, the next match counts the deleted rows
  /// again.
  public SegmentRecord repaired(Set<SegmentId> lost, Set<Long> lostDeltas) {
    if (lost.contains(id())) {
      return dropped();
    }
    SegmentRecord kept = isReplaced() && lost.containsAll(replacedBy) ? replaced(List.of()) : this;
    List<Long> logs = new ArrayList<>(knownDeletes().logs());
    return logs.removeAll(lostDeltas) ? kept.withDeletes(SegmentDeletes.inherited(logs)) : kept;
  }

  /// Returns a copy marked as compacted into `successors`, without task history.
  public SegmentRecord replaced(List<SegmentId> successors) {
    return new SegmentRecord(meta, successors, List.of(), deletes);
  }

  /// Returns a copy marked as dropped, without task history.
  public SegmentRecord dropped() {
    return new SegmentRecord(
        meta.withState(SegmentState.DROPPED), replacedBy, List.of(), /* deletes= */ null);
  }

  /// Returns the history of a task, which is empty if it has never been attempted.
  ///
  /// @param task an index id, [TaskAttempts#COMPACTION] or [TaskAttempts#MATCH]
  public TaskAttempts attemptsOf(long task) {
    return attempts.stream()
        .filter(entry -> entry.task() == task)
        .findAny()
        .orElse(TaskAttempts.none(task));
  }

  /// Returns a copy in which `updated` replaces the history of its task.
  public SegmentRecord withAttempts(TaskAttempts updated) {
    List<TaskAttempts> all =
        new ArrayList<>(withoutAttempts(task -> task == updated.task()).attempts);
    if (!updated.equals(TaskAttempts.none(updated.task()))) {
      all.add(updated);
    }
    return new SegmentRecord(meta, replacedBy, all, deletes);
  }

  /// Returns a copy without the history of the matching `tasks`.
  public SegmentRecord withoutAttempts(LongPredicate tasks) {
    return new SegmentRecord(
        meta,
        replacedBy,
        attempts.stream().filter(entry -> !tasks.test(entry.task())).toList(),
        deletes);
  }
}
