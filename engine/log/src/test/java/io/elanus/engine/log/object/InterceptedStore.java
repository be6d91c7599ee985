package io.elanus.engine.log.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/// Lets a test decide whether and when an upload reaches a store.
final class InterceptedStore {
  private InterceptedStore() {}

  /// Returns a view of `store` that passes the key of each upload, and the action that performs it,
  /// to `onPut`.
  static ObjectStore of(ObjectStore store, BiConsumer<String, Runnable> onPut) {
    return of(store, onPut, _ -> {});
  }

  /// Also passes the key of each download to `onGet`.
  static ObjectStore of(
      ObjectStore store, BiConsumer<String, Runnable> onPut, Consumer<String> onGet) {
    return (ObjectStore)
        Proxy.newProxyInstance(
            ObjectStore.class.getClassLoader(),
            new Class<?>[] {ObjectStore.class},
            (_, method, arguments) -> {
              if (method.getName().equals("put")) {
                String key = (String) arguments[0];
                onPut.accept(key, () -> store.put(key, (byte[]) arguments[1]));
                return true;
              }
              if (method.getName().equals("get")) {
                onGet.accept((String) arguments[0]);
              }
              try {
                return method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause() == null ? e : e.getCause();
              }
            });
  }

  static DbException timeout() {
    return DbException.withMessageSuffix(ErrorCode.IO_FAILED, "injected timeout").asRetriable();
  }
}
