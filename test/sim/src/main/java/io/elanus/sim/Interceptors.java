package io.elanus.sim;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;

/// Creates dynamic proxies that intercept all calls to an interface.
final class Interceptors {
  private Interceptors() {}

  /// An intercepted method call.
  record Call(Object target, Method method, Object[] arguments) {
    String name() {
      return method.getName();
    }

    /// Returns this call redirected to another implementation.
    Call withTarget(Object other) {
      return new Call(other, method, arguments);
    }

    Object invoke() throws Throwable {
      try {
        return method.invoke(target, arguments);
      } catch (InvocationTargetException e) {
        throw e.getCause() == null ? e : e.getCause();
      }
    }
  }

  /// Handles a call, optionally by invoking it, and returns its result.
  interface Interceptor {
    Object intercept(Call call) throws Throwable;
  }

  @SuppressWarnings("ReferenceEquality") // A target that is a proxy would forward `equals`.
  static <S> S wrap(Class<S> type, S target, Interceptor interceptor) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> {
              Object result = interceptor.intercept(new Call(target, method, arguments));
              // A view that is the target itself must be intercepted too.
              return result == target ? proxy : result;
            }));
  }
}
