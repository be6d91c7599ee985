package io.elanus.sim;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;

/// Puts something between an interface and its implementation.
///
/// Thread-safe: stateless.
final class Interceptors {
  private Interceptors() {}

  /// A call on its way to the implementation.
  record Call(Object target, Method method, Object[] arguments) {
    String name() {
      return method.getName();
    }

    /// The same call of another implementation.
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

  /// Does with a call what it likes, and answers it.
  interface Interceptor {
    Object intercept(Call call) throws Throwable;
  }

  static <S> S wrap(Class<S> type, S target, Interceptor interceptor) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (_, method, arguments) -> interceptor.intercept(new Call(target, method, arguments))));
  }
}
