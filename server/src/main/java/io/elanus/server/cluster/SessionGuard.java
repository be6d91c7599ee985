package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/// Rejects calls once the session may have expired, for example after a long pause. By then the
/// process may have missed deletes and cache invalidations (rule R-11).
///
/// Thread-safe: stateless.
public final class SessionGuard {
  private SessionGuard() {}

  /// Wraps `target` so that its asynchronous methods fail with `NODE_NOT_AVAILABLE` while `isAlive`
  /// is false. Synchronous methods are local accessors and are always delegated.
  public static <S> S guard(Class<S> service, S target, BooleanSupplier isAlive) {
    return guard(service, target, isAlive, ErrorCode.NODE_NOT_AVAILABLE);
  }

  /// Wraps `target` so that its asynchronous methods fail with `rejection` while `isAlive` is
  /// false.
  public static <S> S guard(
      Class<S> service, S target, BooleanSupplier isAlive, ErrorCode rejection) {
    Object guarded =
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (self, method, arguments) -> {
              if (method.getReturnType() == CompletableFuture.class && !isAlive.getAsBoolean()) {
                return CompletableFuture.failedFuture(
                    DbException.withMessageSuffix(
                        rejection, "this process is not part of the cluster"));
              }
              try {
                return method.invoke(target, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause() == null ? e : e.getCause();
              }
            });
    return service.cast(guarded);
  }
}
