package io.elanus.engine.index.vector.cluster;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;
import java.util.Arrays;
import java.util.BitSet;
import java.util.stream.IntStream;

/// The lists, or the parents, whose centroids a search has scored, and the order in which it takes
/// them. An *entry* is the position at which one was added.
///
/// Not thread-safe. Instances are reusable.
final class ListQueue {
  /// The heap for an entry, in arrays that are up to twice as long as necessary.
  static final int ENTRY_BYTES = 2 * 9 * Integer.BYTES;

  private final LongHeap selection = new LongHeap();
  private final BitSet tight = new BitSet();
  private int[] ids = {};
  private int[] rowCounts = {};
  private boolean[] isTaken = {};
  private int[] takenEntries = {};
  private float[] dots = {};
  private float[] means = {};
  private float[] spreads = {};
  private float[] priorities = {};
  private float[] weights = {};
  private int size;
  private int taken;

  void clear() {
    tight.clear();
    size = 0;
    taken = 0;
  }

  /// Adds an entry.
  ///
  /// @param rows the number of rows that the search may accept
  /// @param dot the dot product of the points of the query and the centroid
  /// @param mean the similarity of a typical row
  /// @param spread what a row adds to `mean` if its residual points toward the query; positive
  void add(int id, int rows, float dot, float mean, float spread, float priority) {
    if (size == ids.length) {
      grow(Math.max(256, 2 * size));
    }
    ids[size] = id;
    rowCounts[size] = rows;
    isTaken[size] = false;
    dots[size] = dot;
    means[size] = mean;
    spreads[size] = spread;
    weights[size] = 0;
    priorities[size++] = priority;
  }

  private void grow(int capacity) {
    WorkScope.reserve((long) ENTRY_BYTES / 2 * (capacity - size));
    ids = Arrays.copyOf(ids, capacity);
    rowCounts = Arrays.copyOf(rowCounts, capacity);
    isTaken = Arrays.copyOf(isTaken, capacity);
    takenEntries = Arrays.copyOf(takenEntries, capacity);
    dots = Arrays.copyOf(dots, capacity);
    means = Arrays.copyOf(means, capacity);
    spreads = Arrays.copyOf(spreads, capacity);
    priorities = Arrays.copyOf(priorities, capacity);
    weights = Arrays.copyOf(weights, capacity);
  }

  /// Marks the latest entry as [tight][Centroids#isTight].
  void markTight() {
    tight.set(size - 1);
  }

  IntStream waitingTight() {
    return tight.stream().filter(entry -> !isTaken(entry));
  }

  int size() {
    return size;
  }

  int taken() {
    return taken;
  }

  int id(int entry) {
    return ids[entry];
  }

  int rows(int entry) {
    return rowCounts[entry];
  }

  float dot(int entry) {
    return dots[entry];
  }

  float mean(int entry) {
    return means[entry];
  }

  float spread(int entry) {
    return spreads[entry];
  }

  /// Returns the approximate cosine between the direction of the query and the residual of a row
  /// that reaches `similarity`.
  float residualCosine(int entry, float similarity) {
    return (similarity - means[entry]) / spreads[entry];
  }

  boolean isTaken(int entry) {
    return isTaken[entry];
  }

  /// Returns the entry that was taken after `rank` others.
  int takenAt(int rank) {
    return takenEntries[rank];
  }

  void take(int entry) {
    isTaken[entry] = true;
    takenEntries[taken++] = entry;
  }

  /// Returns the share of the missing hits that [ProbeCutoff] expects of an entry, in its own unit.
  float weight(int entry) {
    return weights[entry];
  }

  void reassess(int entry, float priority, float weight) {
    priorities[entry] = priority;
    weights[entry] = weight;
  }

  /// Returns up to `count` of the entries that have not been taken, best first.
  int[] peek(int count) {
    selection.clear();
    float floor = Float.NEGATIVE_INFINITY;
    for (int entry = 0; entry < size; entry++) {
      if (!(priorities[entry] < floor) && !isTaken[entry]) {
        selection.push(~ScoredId.pack(priorities[entry], entry));
        if (selection.size() > count) {
          selection.pop();
          floor = ScoredId.similarity(~selection.peek());
        }
      }
    }
    int[] best = new int[selection.size()];
    for (int i = best.length - 1; i >= 0; i--) {
      best[i] = ScoredId.id(~selection.pop());
    }
    return best;
  }

  long sizeBytes() {
    return (long) ENTRY_BYTES / 2 * ids.length + selection.sizeBytes();
  }
}
