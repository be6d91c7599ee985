package io.elanus.frontend.rest;

import static io.elanus.frontend.rest.RestAuthenticatorTest.stub;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Tracer;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DatabaseList;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RestResponseMemoryTest {
  private final MemoryPool requests = new MemoryBudget(8 << 20, 0).pool(MemoryUse.REQUESTS);
  private final DatabaseMeta database =
      new DatabaseMeta(DatabaseMeta.DEFAULT_ID, "d".repeat(200), Map.of(), new HybridTs(1));
  private final ProxyApi proxy =
      stub(
          ProxyApi.class,
          (call, _) ->
              call.equals("authenticator")
                  ? stub(Authenticator.class, (_, _) -> false)
                  : CompletableFuture.completedFuture(
                      new DatabaseList(Collections.nCopies(1000, database))));
  private final RestHandler handler =
      new RestHandler(
          proxy,
          Tracer.NONE,
          new TestThreads().clock(),
          _ -> Runnable::run,
          AccessLog.DISABLED,
          /* int64AsNumber= */ true);

  /// Returns the first chunk of the response, and leaves the rest unread.
  private String listDatabases() {
    HttpCall call =
        new HttpCall(
            "POST",
            "/v2/vectordb/databases/list",
            Map.of(),
            Map.of(),
            "{}".getBytes(StandardCharsets.UTF_8),
            CallContext.background("test").withMemory(requests.open("the request")));
    return new String(handler.handle(call).join().body(), StandardCharsets.UTF_8);
  }

  @Test
  void rejectsListingWhileUnreadOnesFillThePool() {
    assertThat(listDatabases()).startsWith("{\"code\":0,");

    assertThat(Stream.generate(this::listDatabases).limit(20).toList().getLast())
        .startsWith("{\"code\":8,");
  }
}
