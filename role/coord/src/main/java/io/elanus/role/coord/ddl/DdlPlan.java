package io.elanus.role.coord.ddl;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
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
  record Change(int idCount, LongFunction<Message.Broadcast> message, Runnable onFinished)
      implements DdlPlan {}

  /// Returns a change that needs no new ids.
  static Change change(Message.Broadcast message) {
    return new Change(/* idCount= */ 0, _ -> message, () -> {});
  }

  /// Returns a change whose message is built from one new id.
  static Change withNewId(LongFunction<Message.Broadcast> message) {
    return new Change(/* idCount= */ 1, message, () -> {});
  }

  /// Returns the change that replaces the schema of `collection`.
  static Change alterSchema(CollectionMeta collection, CollectionSchema schema) {
    return change(
        new Message.AlterCollection(
            collection.withSchema(schema), collection.name(), /* schemaChanged= */ true));
  }
}
