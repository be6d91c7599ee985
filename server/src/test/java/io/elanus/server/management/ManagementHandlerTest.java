package io.elanus.server.management;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ManagementHandlerTest {
  private final CompletableFuture<String> view = new CompletableFuture<>();
  private final ManagementHandler.Sources sources =
      (ManagementHandler.Sources)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {ManagementHandler.Sources.class},
              (_, _, _) -> view);

  private static CompletableFuture<Integer> getView(ManagementHandler handler) {
    return get(handler, "/api/v1/_console/views/segments");
  }

  private static CompletableFuture<Integer> get(ManagementHandler handler, String path) {
    CallContext context = CallContext.background("test");
    return handler
        .handle(new HttpCall("GET", path, Map.of(), Map.of(), new byte[0], context))
        .thenApply(HttpReply::status);
  }

  @Test
  void unknownPendingWorkIsAnHttpError() {
    try (MetricsExporter metrics = new MetricsExporter()) {
      ManagementHandler handler = new ManagementHandler(sources, metrics, Runnable::run);
      view.completeExceptionally(DbException.of(ErrorCode.SERVICE_UNAVAILABLE));

      assertThat(get(handler, "/api/v1/_cluster/pending")).isCompletedWithValue(503);
    }
  }

  @Test
  void limitsConcurrentViews() {
    try (MetricsExporter metrics = new MetricsExporter()) {
      ManagementHandler handler = new ManagementHandler(sources, metrics, Runnable::run);
      for (int i = 0; i < ManagementHandler.MAX_RENDERED_PAGES; i++) {
        assertThat(getView(handler)).isNotDone();
      }
      assertThat(getView(handler)).isCompletedWithValue(503);

      view.complete("{}");
      assertThat(getView(handler)).isCompletedWithValue(200);
    }
  }
}
