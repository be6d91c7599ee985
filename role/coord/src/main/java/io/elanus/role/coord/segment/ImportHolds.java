package io.elanus.role.coord.segment;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.ImportPhase;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The data that running imports protect from garbage collection, compaction and serving.
///
/// Called on the coordinator's data loop.
public interface ImportHolds {
  ImportHolds NONE = new ImportHolds() {};

  /// The kinds of jobs whose rows a copy must not omit.
  enum Jobs {
    NONE,
    RESTORES,
    ALL
  }

  /// Returns the error for a copy of `collection` while one of `jobs` has yet to register its
  /// segments, or null if there is no such job.
  default @Nullable DbException copyObstacle(CollectionMeta collection, Jobs jobs) {
    return null;
  }

  /// Returns whether the delta log may delete rows of a running import.
  default boolean needsDelta(DeltaLogMeta delta) {
    return false;
  }

  /// Returns the latest tick up to which a collection's deletes may be matched or compacted away.
  /// It is [HybridTs#MAX] unless a job may still add deletes for the rows that it replaces.
  default HybridTs deleteHorizon(CollectionId collection) {
    return HybridTs.MAX;
  }

  /// Returns the earliest phase among the unfinished import jobs of a collection that may have
  /// their final timestamp, or null if there is none.
  default @Nullable ImportPhase importCommitIn(CollectionId collection) {
    return null;
  }

  /// What loaded segments do with a delta log.
  enum LogUse {
    /// Those in a view have its deletes from their delegator.
    FORWARDED,
    /// It deletes rows whose successors are not served yet, so a served shard does not load it.
    WITHHELD,
    /// Its deletes were never in the WAL, so even the segments in a view must load it.
    IMPORTED
  }

  default LogUse useOf(DeltaLogMeta delta) {
    return LogUse.FORWARDED;
  }

  /// Returns the segment directories of running imports, which must not be treated as orphans.
  default Set<String> writtenPaths() {
    return Set.of();
  }

  /// Returns the segments that must neither enter a view nor be compacted until all segments of
  /// their import are indexed and loaded.
  default Set<SegmentId> unreadySegments() {
    return Set.of();
  }

  /// Returns the imported segments of a collection that a secondary cluster has yet to receive.
  default Set<SegmentId> unsentSegments(CollectionId collection) {
    return Set.of();
  }

  /// Returns whether a job of `collection` has been committed but has not registered all its
  /// segments.
  default boolean isRegistering(CollectionId collection) {
    return false;
  }

  /// Returns whether a load of `collection` must wait for a job to register its segments.
  default boolean delaysLoad(CollectionId collection) {
    return false;
  }
}
