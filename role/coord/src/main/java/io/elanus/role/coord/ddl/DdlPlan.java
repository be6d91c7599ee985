package io.elanus.role.coord.ddl;

import io.elanus.role.coord.broadcast.BroadcastMessage;
import java.util.function.LongFunction;

/// The outcome of validating a DDL request under its locks.
///
/// Immutable.
sealed interface DdlPlan {
  NoOp NO_OP = new NoOp();

  /// The catalog is already in the requested state, so the request succeeds without a broadcast.
  record NoOp() implements DdlPlan {}

  /// A change to broadcast.
  ///
  /// @param idCount number of consecutive ids to allocate; may be 0
  /// @param message builds the message from the first allocated id
  /// @param onFinished runs on the event loop after success or failure, to release reservations
  record Change(int idCount, LongFunction<BroadcastMessage> message, Runnable onFinished)
      implements DdlPlan {}

  /// Returns a change that needs no new ids.
  static Change change(BroadcastMessage message) {
    return new Change(/* idCount= */ 0, _ -> message, () -> {});
  }

  /// Returns a change whose message is built from the first of `idCount` new ids.
  static Change change(int idCount, LongFunction<BroadcastMessage> message) {
    return new Change(idCount, message, () -> {});
  }
}
