package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/// Keeps a process that was paused from answering after others took it for gone: segments on it may
/// lack deletes by then, and its caches what was invalidated (rule R-11).
///
/// Thread-safe: stateless.
public final class SessionGuard {
  private SessionGuard() {}

  /// `target`, refusing calls with error 905 while `isAlive` says no. What answers no future leads
  /// to no other process, and is always let through.
  public static <S> S guard(Class<S> service, S target, BooleanSupplier isAlive) {
    return guard(service, target, isAlive, ErrorCode.NODE_NOT_AVAILABLE);
  }

  /// The same with another error.
  public static <S> S guard(
      Class<S> service, S target, BooleanSupplier isAlive, ErrorCode rejection) {
    Object guarded =
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (self, method, arguments) -> {
              if (method.getReturnType() == CompletableFuture.class && !isAlive.getAsBoolean()) {
                return CompletableFuture.failedFuture(
                    DbException.described(rejection, "this process is not part of the cluster"));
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
