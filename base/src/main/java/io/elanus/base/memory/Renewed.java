package io.elanus.base.memory;

import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/// Bounds an object of a library that remembers parts of its input, by replacing it regularly. A
/// `JsonFactory`, for example, keeps thousands of member names of any length.
///
/// Thread-safe.
public final class Renewed<T> {
  private static final int MAX_INPUT_BYTES = 256 << 10;

  /// Shorter inputs are not counted, which spares the threads of a scan a shared counter.
  private static final int MIN_INPUT_BYTES = 128;

  private final Supplier<T> factory;
  private final AtomicLong inputBytes = new AtomicLong();
  private volatile T current;

  public Renewed(Supplier<T> factory) {
    this.factory = factory;
    this.current = factory.get();
  }

  /// Returns the instance that is to process an input of `bytes`.
  public T forInput(int bytes) {
    T instance = current;
    if (bytes >= MIN_INPUT_BYTES && inputBytes.addAndGet(bytes) > MAX_INPUT_BYTES) {
      current = factory.get();
      inputBytes.set(0);
    }
    return instance;
  }
}
