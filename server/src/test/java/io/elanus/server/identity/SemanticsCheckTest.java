package io.elanus.server.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.remote.BucketException;
import io.elanus.engine.storage.remote.BucketException.Reason;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class SemanticsCheckTest {
  private final ObjectStore store = new MemoryObjectStore();

  /// Runs the check on a store on which the method `name` returns `result`.
  private void check(String name, Supplier<Object> result) {
    ObjectStore broken =
        (ObjectStore)
            Proxy.newProxyInstance(
                ObjectStore.class.getClassLoader(),
                new Class<?>[] {ObjectStore.class},
                (_, method, arguments) ->
                    method.getName().equals(name) ? result.get() : method.invoke(store, arguments));
    SemanticsCheck.run(broken, new NodeId(7));
  }

  @Test
  void leavesNothingInAConformingStore() {
    SemanticsCheck.run(store, new NodeId(7));

    assertThat(store.list("")).isEmpty();
  }

  @Test
  void namesTheMissingGuarantee() {
    assertThatThrownBy(() -> check("exists", () -> false)).hasMessageContaining("finds an object");
    assertThatThrownBy(() -> check("list", List::of)).hasMessageContaining("lists an object");
    assertThatThrownBy(() -> check("get", () -> new byte[] {1})).hasMessageContaining("latest");
    assertThatThrownBy(() -> check("putIfAbsent", () -> true))
        .hasMessageContaining("If-None-Match");
    assertThat(store.list("")).isEmpty();
  }

  @Test
  void tellsARejectedConditionFromAnOutage() {
    assertThatThrownBy(() -> check("putIfAbsent", () -> failWith(501)))
        .hasMessageContaining("supports conditional uploads");
    check("putIfAbsent", () -> failWith(503));
  }

  /// The directory buckets of S3 Express One Zone reject a prefix that does not end in a slash.
  @Test
  void tellsARejectedPrefixFromAnOutage() {
    assertThatThrownBy(() -> check("list", () -> failWith(400)))
        .hasMessageContainingAll("lists objects by any prefix", "directory buckets");
    assertThat(store.list("")).isEmpty();
    check("list", () -> failWith(503));
  }

  private static Object failWith(int status) {
    throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "storing")
        .causedBy(new BucketException(Reason.of(status), "failed", /* cause= */ null));
  }

  @Test
  void failedRequestDoesNotPreventAStart() {
    check(
        "put",
        () -> {
          throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "no space left");
        });

    assertThat(store.list("")).isEmpty();
  }
}
