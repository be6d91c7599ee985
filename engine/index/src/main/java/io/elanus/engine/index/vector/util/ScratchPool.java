package io.elanus.engine.index.vector.util;

import io.elanus.base.work.WorkScope;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Reusable scratch objects, shared by all indexes. The pool retains about one per core and none
/// that an unusually large search has grown, so its size does not depend on the requests.
///
/// Thread-safe: slots are taken and returned atomically.
public final class ScratchPool<T> {
  private static final int SLOTS = Runtime.getRuntime().availableProcessors() + 2;
  static final long MAX_RETAINED_BYTES = 2 << 20;

  private final AtomicReferenceArray<@Nullable T> slots = new AtomicReferenceArray<>(SLOTS);
  private final Supplier<T> factory;
  private final ToLongFunction<T> sizeBytes;

  public ScratchPool(Supplier<T> factory, ToLongFunction<T> sizeBytes) {
    this.sizeBytes = sizeBytes;
    this.factory = factory;
  }

  public T acquire() {
    for (int i = 0; i < SLOTS; i++) {
      if (slots.getPlain(i) != null) {
        T found = slots.getAndSet(i, null);
        if (found != null) {
          return found;
        }
      }
    }
    return factory.get();
  }

  public void release(T scratch) {
    long bytes = sizeBytes.applyAsLong(scratch);
    if (bytes > MAX_RETAINED_BYTES) {
      WorkScope.release(bytes); // It was reserved as it grew.
      return;
    }
    for (int i = 0; i < SLOTS; i++) {
      if (slots.getPlain(i) == null && slots.compareAndSet(i, null, scratch)) {
        return;
      }
    }
  }
}
