package io.elanus.frontend.rest.route;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.wire.service.CallContext;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests the error messages of REST routes.
class RouteHandlersTest {
  private static final RestCall CALL =
      new RestCall(
          RestJson.JSON.readTree("{\"collectionName\":\"c\"}"),
          "default",
          /* int64AsNumber= */ false,
          /* user= */ "",
          CallContext.background("test"));

  private static RouteHandler failing(ErrorCode code) {
    return RouteHandlers.withCollectionNotFoundMessage(
        _ -> CompletableFuture.failedFuture(DbException.of(code)));
  }

  @Test
  void rewordsOnlyCollectionNotFound() {
    assertThatThrownBy(() -> failing(ErrorCode.COLLECTION_NOT_FOUND).handle(CALL).join())
        .hasRootCauseInstanceOf(DbException.class)
        .hasMessageContaining("can't find collection[database=default][collection=c]");
    assertThatThrownBy(() -> failing(ErrorCode.PARTITION_NOT_FOUND).handle(CALL).join())
        .hasMessageContaining(ErrorCode.PARTITION_NOT_FOUND.text());
  }
}
