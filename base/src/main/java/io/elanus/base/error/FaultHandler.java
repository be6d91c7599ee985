package io.elanus.base.error;

/// Receives fatal failures that cannot be returned to a caller, such as a violated invariant or an
/// unwritable log. In production the handler stops the role; in tests it fails the test.
///
/// Thread-safe.
@FunctionalInterface
public interface FaultHandler {
  /// Reports a fatal failure. Must not throw.
  ///
  /// @param component the failed component, as `role/component/id`
  void onFault(String component, Throwable fault);
}
