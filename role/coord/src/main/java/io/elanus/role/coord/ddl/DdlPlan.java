package io.elanus.role.coord.ddl;

import io.elanus.role.coord.broadcast.BroadcastMessage;
import java.util.function.LongFunction;

/// What the check of a DDL under its locks came to.
///
/// Immutable.
sealed interface DdlPlan {
  NoOp NO_OP = new NoOp();

  /// The catalog is as asked for: success without a broadcast.
  record NoOp() implements DdlPlan {}

  /// A broadcast. `message` gets the first of `idCount` new ids, which follow one another;
  /// `onFinished` runs once the broadcast has ended, well or not.
  record Change(int idCount, LongFunction<BroadcastMessage> message, Runnable onFinished)
      implements DdlPlan {}

  static Change change(BroadcastMessage message) {
    return new Change(0, _ -> message, () -> {});
  }

  static Change change(int idCount, LongFunction<BroadcastMessage> message) {
    return new Change(idCount, message, () -> {});
  }
}
