package io.elanus.role.coord.segment;

import io.elanus.base.id.SegmentId;
import io.elanus.wire.meta.DeltaLogMeta;
import java.util.Set;

/// What imports on their way need of stored data.
///
/// Called on the coordinator's data loop.
public interface ImportHolds {
  ImportHolds NONE =
      new ImportHolds() {
        @Override
        public boolean needsDelta(DeltaLogMeta delta) {
          return false;
        }

        @Override
        public Set<String> writtenPaths() {
          return Set.of();
        }

        @Override
        public Set<SegmentId> unreadySegments() {
          return Set.of();
        }
      };

  /// Whether the delta log may delete rows that are still to come.
  boolean needsDelta(DeltaLogMeta delta);

  /// Folders of segments that are written and not yet live.
  Set<String> writtenPaths();

  /// Live segments that must neither join a view nor be compacted yet, because others of their
  /// import are not ready.
  Set<SegmentId> unreadySegments();
}
