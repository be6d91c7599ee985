package io.elanus.base.work;

import io.elanus.base.cancel.Cancellation;
import org.jspecify.annotations.Nullable;

/// Gives the code on a thread access to the [Operation] that it runs for, so that scans, filters
/// and column builders can poll for cancellation and reserve memory without a parameter through
/// every layer. Outside an operation all methods do nothing.
///
/// A scope is confined to the thread that opened it and is closed with try-with-resources.
public final class WorkScope implements AutoCloseable {
  private static final ThreadLocal<@Nullable WorkScope> CURRENT = new ThreadLocal<>();

  private final @Nullable Operation operation;
  private final @Nullable WorkScope outer;
  private final boolean temporary;
  private long bytes;

  private WorkScope(@Nullable Operation operation, @Nullable WorkScope outer, boolean temporary) {
    this.operation = operation;
    this.outer = outer;
    this.temporary = temporary;
  }

  private WorkScope bind() {
    CURRENT.set(this);
    return this;
  }

  static WorkScope of(Operation operation) {
    return new WorkScope(operation, CURRENT.get(), false).bind();
  }

  /// Opens a scope for short-lived allocations: closing it releases what was reserved inside.
  public static WorkScope temporary() {
    WorkScope outer = CURRENT.get();
    return new WorkScope(outer == null ? null : outer.operation, outer, true).bind();
  }

  /// Opens a scope outside any operation, for building shared state that must not fail with the
  /// request that happens to need it first.
  public static WorkScope detached() {
    return new WorkScope(null, CURRENT.get(), false).bind();
  }

  /// Returns the cancellation of the current operation, for loops to poll.
  public static Cancellation cancellation() {
    WorkScope scope = CURRENT.get();
    return scope == null || scope.operation == null
        ? Cancellation.NONE
        : scope.operation.cancellation();
  }

  /// Throws the reason if the current operation was cancelled.
  public static void checkCancelled() {
    cancellation().check();
  }

  /// Reserves heap memory that the caller is about to allocate.
  ///
  /// @throws DbException if the memory is not free or the operation was cancelled
  public static void reserve(long bytes) {
    WorkScope scope = CURRENT.get();
    if (scope != null && scope.operation != null) {
      scope.operation.cancellation().check();
      scope.operation.charge(bytes);
      scope.bytes += bytes;
    }
  }

  /// Releases memory that was reserved in the current scope.
  public static void release(long bytes) {
    WorkScope scope = CURRENT.get();
    if (scope != null) {
      scope.releaseOwn(Math.min(bytes, scope.bytes));
    }
  }

  private void releaseOwn(long released) {
    if (operation != null && released > 0) {
      operation.charge(-released);
      bytes -= released;
    }
  }

  @Override
  public void close() {
    CURRENT.set(outer);
    if (temporary) {
      releaseOwn(bytes);
    }
  }
}
