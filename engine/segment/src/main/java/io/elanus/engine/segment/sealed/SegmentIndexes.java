package io.elanus.engine.segment.sealed;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Holds the vector and scalar indexes that are attached to a sealed segment.
///
/// Thread-safe: the maps are copy-on-write, and `lock` guards the count of scalar index users.
final class SegmentIndexes {
  private final Object lock = new Object();
  private final Map<FieldMetric, VectorIndex> bruteForce = new ConcurrentHashMap<>();
  private volatile Map<FieldId, LazyIndex<VectorIndex>> vectorIndexes = Map.of();
  private volatile Map<String, ScalarEntry> scalarIndexes = Map.of();

  /// The number of running [#withScalarIndexes] calls.
  private int scalarUsers;

  /// The callbacks of detached scalar indexes, which run when there are no users.
  private final List<Runnable> onUnused = new ArrayList<>(0);

  private record FieldMetric(FieldId field, MetricType metric) {}

  private record ScalarEntry(FieldId field, LazyIndex<ScalarIndex> index) {}

  void attachVector(FieldId field, LazyIndex<VectorIndex> index) {
    synchronized (lock) {
      Map<FieldId, LazyIndex<VectorIndex>> next = new TreeMap<>(vectorIndexes);
      next.put(field, index);
      vectorIndexes = Map.copyOf(next);
    }
  }

  void detachVector(FieldId field) {
    synchronized (lock) {
      Map<FieldId, LazyIndex<VectorIndex>> next = new TreeMap<>(vectorIndexes);
      next.remove(field);
      vectorIndexes = Map.copyOf(next);
    }
  }

  boolean hasVectorIndex(FieldId field) {
    return vectorIndexes.containsKey(field);
  }

  /// Opens and returns the field's index, or returns null if it has none or it is unreadable.
  @Nullable VectorIndex vectorIndex(FieldId field) {
    LazyIndex<VectorIndex> index = vectorIndexes.get(field);
    return index == null ? null : index.get();
  }

  @Nullable VectorIndex vectorIndexIfOpen(FieldId field) {
    LazyIndex<VectorIndex> index = vectorIndexes.get(field);
    return index == null ? null : index.getIfOpen();
  }

  /// Returns the field's index if it uses `metric`, otherwise a cached brute-force index over
  /// `vectors`, whose norms are charged to `arena`.
  VectorIndex forSearch(FieldId field, MetricType metric, Column vectors, SegmentArena arena) {
    VectorIndex index = vectorIndex(field);
    if (index != null && index.metric() == metric) {
      return index;
    }
    FieldMetric key = new FieldMetric(field, metric);
    VectorIndex exact = bruteForce.get(key);
    if (exact != null) {
      return exact;
    }
    // Computing norms may wait for the object store, so it must not hold a lock of the map.
    VectorIndex built = VectorIndexBuilder.exact(vectors, metric);
    return bruteForce.computeIfAbsent(
        key,
        _ -> {
          arena.addNativeBytes(built.sizeBytes());
          return built;
        });
  }

  void discardBruteForce() {
    bruteForce.clear();
  }

  void attachScalar(String name, FieldId field, LazyIndex<ScalarIndex> index) {
    synchronized (lock) {
      Map<String, ScalarEntry> next = new TreeMap<>(scalarIndexes);
      next.put(name, new ScalarEntry(field, index));
      scalarIndexes = Map.copyOf(next);
    }
  }

  /// Detaches an index, and runs `callback` once no [#withScalarIndexes] call can be using it.
  void detachScalar(String name, Runnable callback) {
    synchronized (lock) {
      Map<String, ScalarEntry> next = new TreeMap<>(scalarIndexes);
      next.remove(name);
      scalarIndexes = Map.copyOf(next);
      onUnused.add(callback);
      notifyIfUnused();
    }
  }

  /// Runs `action`, during which the results of [#scalarIndexes] stay readable.
  <T extends @Nullable Object> T withScalarIndexes(Supplier<T> action) {
    synchronized (lock) {
      scalarUsers++;
    }
    try {
      return action.get();
    } finally {
      synchronized (lock) {
        scalarUsers--;
        notifyIfUnused();
      }
    }
  }

  private void notifyIfUnused() {
    while (scalarUsers == 0 && !onUnused.isEmpty()) {
      onUnused.removeLast().run();
    }
  }

  void openScalar(String name) {
    withScalarIndexes(() -> {
      ScalarEntry entry = scalarIndexes.get(name);
      return entry != null && entry.index.get() != null;
    });
  }

  boolean hasScalarIndex(FieldId field) {
    return scalarIndexes.values().stream().anyMatch(entry -> entry.field.equals(field));
  }

  /// Opens and returns the field's scalar indexes, omitting unreadable ones. Must be called within
  /// [#withScalarIndexes].
  List<ScalarIndex> scalarIndexes(FieldId field) {
    return scalarIndexes.values().stream()
        .filter(entry -> entry.field.equals(field))
        .map(entry -> entry.index.get())
        .filter(Objects::nonNull)
        .toList();
  }

  /// Returns the size of the attached indexes that are open.
  long sizeBytes() {
    long total = 0;
    for (LazyIndex<VectorIndex> lazy : vectorIndexes.values()) {
      VectorIndex index = lazy.getIfOpen();
      total += index == null ? 0 : index.sizeBytes();
    }
    for (ScalarEntry entry : scalarIndexes.values()) {
      ScalarIndex index = entry.index.getIfOpen();
      total += index == null ? 0 : index.sizeBytes();
    }
    return total;
  }
}
