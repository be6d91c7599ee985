package io.elanus.role.coord.runner;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

/// Persists attempts in the records of the live segments among `inputs`.
///
/// @param task see [TaskAttempts#task]
public record SegmentAttemptLog(
    SchedulerDeps deps, CollectionId collection, List<SegmentId> inputs, long task)
    implements AttemptLog {
  private record Key(CollectionId collection, SegmentId segment, long task) {}

  /// Creates the log of a task with one input.
  public SegmentAttemptLog(SchedulerDeps deps, SegmentRecord input, long task) {
    this(deps, input.meta().location().collectionId(), List.of(input.id()), task);
  }

  /// Returns the current records of the inputs that are live, or none if the collection has been
  /// dropped.
  public List<SegmentRecord> liveInputs() {
    return deps.catalog().collection(collection) == null
        ? List.of()
        : liveInputs(deps.segments().of(collection));
  }

  private List<SegmentRecord> liveInputs(CollectionSegments state) {
    return inputs.stream()
        .map(state::record)
        .filter(each -> each != null && each.isLive())
        .toList();
  }

  @Override
  public Map<?, TaskAttempts> read() {
    Map<Key, TaskAttempts> histories = new LinkedHashMap<>();
    for (SegmentRecord record : exists(task) ? liveInputs() : List.<SegmentRecord>of()) {
      histories.put(new Key(collection, record.id(), task), record.attemptsOf(task));
    }
    return histories;
  }

  @Override
  public CompletableFuture<?> update(UnaryOperator<TaskAttempts> next) {
    return deps.segments()
        .change(
            collection,
            (state, change) -> {
              for (SegmentRecord record : liveInputs(state)) {
                SegmentRecord updated =
                    record
                        .withAttempts(next.apply(record.attemptsOf(task)))
                        .withoutAttempts(other -> !exists(other));
                if (!updated.equals(record)) {
                  change.put(updated);
                }
              }
              return true;
            });
  }

  private boolean exists(long id) {
    return !TaskAttempts.isIndexBuild(id)
        || deps.catalog().indexesToBuild(collection).stream()
            .anyMatch(index -> index.id().value() == id);
  }
}
