package io.elanus.engine.storage.meta;

import java.util.List;

/// Receives the events of a [Watch]. Calls run sequentially on the executor passed to
/// [MetaStore#watch].
public interface WatchListener {
  /// Handles the next changes.
  ///
  /// @param events a non-empty list in revision order; the events of one transaction are never
  ///   split across calls
  void onEvents(List<WatchEvent> events);

  /// Signals that events were lost because the listener fell too far behind or the watch could not
  /// be resumed. No further calls follow; create a new watch and read the range again.
  void onLost(Throwable reason);
}
