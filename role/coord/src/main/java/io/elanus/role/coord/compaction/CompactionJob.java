package io.elanus.role.coord.compaction;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The persisted record of a manual compaction.
///
/// @param steps one step per [CompactionPlan]
/// @param sortedBy the key of a clustering compaction, otherwise null
/// @param regular whether it is neither a clustering compaction nor a force merge
record CompactionJob(
    long id,
    CollectionId collectionId,
    List<Step> steps,
    @Nullable FieldId sortedBy,
    boolean regular) {
  enum State {
    EXECUTING,
    DONE,
    FAILED
  }

  /// The state of one plan.
  ///
  /// @param inputs the input segments; empty until the step is planned
  /// @param target the output segments; empty until the step is done
  /// @param reason the cause of the failure, or null
  record Step(
      List<SegmentId> inputs,
      List<SegmentId> target,
      State state,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String reason) {
    static final Step UNPLANNED =
        new Step(List.of(), List.of(), State.EXECUTING, /* reason= */ null);

    Step {
      inputs = List.copyOf(inputs);
      target = List.copyOf(target);
    }
  }

  CompactionJob {
    steps = List.copyOf(steps);
  }

  /// Returns a copy whose steps are `plans`, all executing.
  CompactionJob with(List<CompactionPlan> plans) {
    List<Step> planned =
        plans.stream()
            .map(p -> new Step(p.inputs(), List.of(), State.EXECUTING, /* reason= */ null))
            .toList();
    return new CompactionJob(id, collectionId, planned, sortedBy, regular);
  }

  /// Returns a copy with a finished step for each of `segments`, whose output is its input.
  CompactionJob withUnchanged(List<SegmentId> segments) {
    List<Step> all = new ArrayList<>(steps);
    for (SegmentId segment : segments) {
      all.add(new Step(List.of(segment), List.of(segment), State.DONE, /* reason= */ null));
    }
    return new CompactionJob(id, collectionId, all, sortedBy, regular);
  }

  /// Returns a copy in which the step at index `step` has the outputs `target` and a new state.
  CompactionJob with(int step, List<SegmentId> target, State state) {
    return replace(step, new Step(steps.get(step).inputs(), target, state, /* reason= */ null));
  }

  CompactionJob failed(int step, String reason) {
    return replace(step, new Step(steps.get(step).inputs(), List.of(), State.FAILED, reason));
  }

  /// Returns the reason of the first failed step, or an empty string.
  String failReason() {
    return steps.stream().map(Step::reason).filter(Objects::nonNull).findFirst().orElse("");
  }

  private CompactionJob replace(int index, Step step) {
    List<Step> changed = new ArrayList<>(steps);
    changed.set(index, step);
    return new CompactionJob(id, collectionId, changed, sortedBy, regular);
  }

  /// Returns a copy with one more step, which has no inputs and has failed.
  CompactionJob withFailure(String reason) {
    List<Step> all = new ArrayList<>(steps);
    all.add(new Step(List.of(), List.of(), State.FAILED, reason));
    return new CompactionJob(id, collectionId, all, sortedBy, regular);
  }

  /// Returns false while the job waits with placeholder steps, until the collection's running
  /// compactions have finished and its deletes are matched.
  boolean isPlanned() {
    return steps.stream().noneMatch(Step.UNPLANNED::equals);
  }

  int count(State state) {
    return (int) steps.stream().filter(s -> s.state() == state).count();
  }
}
