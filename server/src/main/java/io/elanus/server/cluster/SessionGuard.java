package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/// Rejects calls once the session may have expired, for example after a long pause. By then the
/// process may have missed deletes and cache invalidations (rule R-11).
public final class SessionGuard {
  private SessionGuard() {}

  /// Decides whether, when and on which object an asynchronous call runs.
  @FunctionalInterface
  public interface Interceptor {
    /// Handles one call.
    ///
    /// @param arguments by convention the call context and then the request
    /// @param call invokes the method on a given target
    CompletableFuture<?> intercept(Object[] arguments, Function<Object, CompletableFuture<?>> call);
  }

  /// Wraps `target` so that its asynchronous methods fail with `NODE_NOT_AVAILABLE` while `isAlive`
  /// is false. Synchronous methods are local accessors and are always delegated.
  public static <S> S guard(Class<S> service, S target, BooleanSupplier isAlive) {
    return intercept(
        service,
        target,
        (_, call) ->
            isAlive.getAsBoolean() ? call.apply(target) : CompletableFuture.failedFuture(fenced()));
  }

  /// Returns the error for a call to a process without a valid session.
  public static DbException fenced() {
    return DbException.withMessageSuffix(
        ErrorCode.NODE_NOT_AVAILABLE, "this process is not part of the cluster");
  }

  /// Implements `service` by passing asynchronous methods to `interceptor`, and all others to
  /// `accessors`.
  public static <S> S intercept(Class<S> service, Object accessors, Interceptor interceptor) {
    Object wrapper =
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (_, method, arguments) ->
                method.getReturnType() == CompletableFuture.class
                    ? interceptor.intercept(
                        arguments,
                        target -> (CompletableFuture<?>) invoke(method, target, arguments))
                    : invoke(method, accessors, arguments));
    return service.cast(wrapper);
  }

  private static Object invoke(Method method, Object target, Object[] arguments) {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      switch (e.getCause()) {
        case RuntimeException unchecked -> throw unchecked;
        case Error error -> throw error;
        case null, default -> throw new IllegalStateException(e);
      }
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }
}
