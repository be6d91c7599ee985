package io.elanus.role.coord.segment;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.SegmentId;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SegmentState;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;

/// A stored segment as the catalog holds it. `replacedBy` names the segments that have its rows
/// since a compaction, all of them together: none while it is live, [#NO_ROWS] when no row was
/// left.
///
/// | | state | replacedBy |
/// | --- | --- | --- |
/// | live | FLUSHED | none |
/// | replaced, maybe still read by a view | FLUSHED | set |
/// | dropped, its files go; kept until no replay of the log can meet its rows | DROPPED | any |
///
/// Immutable.
///
/// @param attempts the segment's index builds and compaction that have begun but not succeeded
public record SegmentRecord(
    SegmentMeta meta,
    List<SegmentId> replacedBy,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<TaskAttempts> attempts) {
  public static final SegmentId NO_ROWS = new SegmentId(-1);

  public SegmentRecord {
    // Catalogs of 0.1 have 0 for none.
    replacedBy = replacedBy.stream().filter(id -> id.value() != 0).toList();
    attempts = attempts == null ? List.of() : List.copyOf(attempts);
  }

  public static SegmentRecord live(SegmentMeta meta) {
    return new SegmentRecord(meta, List.of(), List.of());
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
    return new SegmentRecord(newMeta, replacedBy, attempts);
  }

  public SegmentRecord replaced(List<SegmentId> successors) {
    return new SegmentRecord(meta, successors, List.of());
  }

  public SegmentRecord dropped() {
    return new SegmentRecord(meta.withState(SegmentState.DROPPED), replacedBy, List.of());
  }

  public TaskAttempts attemptsOf(long task) {
    return attempts.stream()
        .filter(entry -> entry.task() == task)
        .findAny()
        .orElse(TaskAttempts.none(task));
  }

  public SegmentRecord withAttempts(TaskAttempts updated) {
    List<TaskAttempts> all =
        new ArrayList<>(withoutAttempts(task -> task == updated.task()).attempts);
    if (!updated.equals(TaskAttempts.none(updated.task()))) {
      all.add(updated);
    }
    return new SegmentRecord(meta, replacedBy, all);
  }

  SegmentRecord withoutAttempts(LongPredicate tasks) {
    return new SegmentRecord(
        meta, replacedBy, attempts.stream().filter(entry -> !tasks.test(entry.task())).toList());
  }
}
