package io.elanus.role.coord.context;

/// The coordinator's leader lease, as measured by its local clock (rule T-02).
///
/// Thread-safe.
@FunctionalInterface
public interface Leadership {
  /// The permanent leadership of a coordinator without standbys.
  Leadership SOLE = () -> true;

  /// Returns false as soon as a successor could be active.
  boolean isHeld();
}
