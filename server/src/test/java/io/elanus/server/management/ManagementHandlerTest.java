package io.elanus.server.management;

import static org.assertj.core.api.Assertions.assertThat;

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
    String path = "/api/v1/_console/views/segments";
    CallContext context = CallContext.background("test");
    return handler
        .handle(new HttpCall("GET", path, Map.of(), Map.of(), new byte[0], context))
        .thenApply(HttpReply::status);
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
