package io.elanus.role.proxy.rest;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/// Looks into what a failed future carries.
///
/// Thread-safe: stateless.
final class Faults {
  private Faults() {}

  static boolean hasCode(@Nullable Throwable fault, ErrorCode code) {
    return fault != null
        && Futures.unwrap(fault) instanceof DbException known
        && known.code() == code;
  }

  /// `route`, which says that its collection is missing in the words that clients look for where
  /// the schema is needed.
  static RouteHandler ofKnownCollection(RouteHandler route) {
    return call -> {
      String database = call.database(); // The call's rows aren't kept until the answer.
      String collection = call.text("collectionName", "");
      return route
          .handle(call)
          .exceptionally(fault -> {
            if (hasCode(fault, ErrorCode.COLLECTION_NOT_FOUND)) {
              throw DbException.verbatim(
                      ErrorCode.COLLECTION_NOT_FOUND,
                      "can't find collection[database=%s][collection=%s]"
                          .formatted(database, collection))
                  .causedBy(fault);
            }
            throw rethrown(fault);
          });
    };
  }

  /// `fault` in a form that a stage may throw.
  static CompletionException rethrown(Throwable fault) {
    return fault instanceof CompletionException wrapped ? wrapped : new CompletionException(fault);
  }
}
