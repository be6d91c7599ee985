package io.elanus.frontend.rest.route;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/// Building blocks that the route classes share.
///
/// Thread-safe.
public final class RouteHandlers {
  private RouteHandlers() {}

  static boolean hasCode(@Nullable Throwable failure, ErrorCode code) {
    return failure != null
        && Futures.unwrap(failure) instanceof DbException known
        && known.code() == code;
  }

  /// Wraps `handler` so that COLLECTION_NOT_FOUND has the message that Milvus uses on routes that
  /// look up the schema. Clients match on it.
  public static RouteHandler withCollectionNotFoundMessage(RouteHandler handler) {
    return call -> {
      String database = call.database(); // Avoids retaining the parsed rows.
      String collection = call.getString("collectionName", "");
      return handler
          .handle(call)
          .exceptionally(failure -> {
            if (hasCode(failure, ErrorCode.COLLECTION_NOT_FOUND)) {
              throw DbException.verbatim(
                      ErrorCode.COLLECTION_NOT_FOUND,
                      "can't find collection[database=%s][collection=%s]"
                          .formatted(database, collection))
                  .causedBy(failure);
            }
            throw rethrown(failure);
          });
    };
  }

  /// `failure` in a form that a stage may throw.
  static CompletionException rethrown(Throwable failure) {
    return failure instanceof CompletionException wrapped
        ? wrapped
        : new CompletionException(failure);
  }
}
