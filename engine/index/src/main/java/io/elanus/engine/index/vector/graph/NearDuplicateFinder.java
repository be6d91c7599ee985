package io.elanus.engine.index.vector.graph;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.Outliers;
import io.elanus.engine.index.vector.dense.VectorRows;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.function.ObjIntConsumer;

/// Groups the rows of a column into the families of [NearDuplicates].
///
/// Rows are merged greedily while they are within a radius that is small compared with the typical
/// distance between rows. Only rows in the same leaf of a [BallCarver] are compared, so merging is
/// repeated with other partitions while it makes progress.
///
/// A family helps only if it is isolated. If many other rows are about as near to its leader as its
/// followers are, a search for a follower might not reach the leader. Such a family is dissolved,
/// and its rows are merged again with a smaller radius, down to exact copies.
///
/// Not thread-safe.
final class NearDuplicateFinder {
  /// The typical distance is the upper quartile, over [#PROBES] rows, of the distance to the
  /// nearest of [#REFERENCES] random rows. That few references are rarely in the probe's family.
  private static final int PROBES = 128;

  private static final int REFERENCES = 32;

  /// The ratio between the typical distance and the first radius, and between successive radii.
  private static final float RADIUS_DIVISOR = 4;

  private static final int RADII = 6;
  private static final int MAX_ROUNDS = 8;

  /// A family is isolated if at most [#MAX_BYSTANDERS] other rows are within this multiple of its
  /// radius.
  private static final float ISOLATION = 2;

  /// Less than the candidates that the narrowest search keeps.
  private static final int MAX_BYSTANDERS = 8;

  /// The number of partitions in which bystanders are counted. One can happen to separate a family
  /// from all of them.
  private static final int AUDITS = 3;

  /// A search scans a family, so one of distinct rows may have at most this many, or a sixteenth of
  /// the segment.
  private static final int MAX_FAMILY_ROWS = 16_384;

  private final VectorRows rows;
  private final BuildContext context;
  private final Workspace temporary;
  private final RowDistances distances;

  /// The row that each row was merged into; the row itself for a leader.
  private final IntArray parents;

  /// For a leader, the number of rows in its family, and the float bits of a bound on its radius.
  private final IntArray sizes;

  private final IntArray radii;

  /// The rows that take part in the current radius, and the leaders among them.
  private final IntArray active;

  private final IntArray leaders;
  private int activeCount;
  private int partitions;

  private NearDuplicateFinder(VectorRows rows, BuildContext context, Workspace temporary) {
    this.rows = rows;
    this.context = context;
    this.temporary = temporary;
    distances = new RowDistances(rows, temporary);
    parents = IntArray.allocate(temporary, rows.count());
    sizes = IntArray.allocate(temporary, rows.count());
    radii = IntArray.allocate(temporary, rows.count());
    active = IntArray.allocate(temporary, rows.count());
    leaders = IntArray.allocate(temporary, rows.count());
    Outliers outliers = rows.outliers();
    for (int i = 0; i < outliers.count(); i++) {
      parents.set(outliers.rowAt(i), outliers.rowAt(i));
    }
    for (int i = 0; i < rows.count() - outliers.count(); i++) {
      activate(outliers.ordinaryRowAt(i));
    }
  }

  /// Returns the leader of every row, in memory of `temporary`.
  static IntArray findLeaders(VectorRows rows, BuildContext context, Workspace temporary) {
    NearDuplicateFinder finder = new NearDuplicateFinder(rows, context, temporary);
    float radius = finder.typicalDistance();
    for (int i = 0; i < RADII && finder.activeCount > 0; i++) {
      radius /= RADIUS_DIVISOR;
      if (radius <= finder.distances.resolution()) {
        break;
      }
      finder.merge(radius);
      finder.dissolveCrowded();
    }
    finder.merge(finder.distances.resolution());
    return finder.parents;
  }

  private void activate(int row) {
    parents.set(row, row);
    sizes.set(row, 1);
    radii.set(row, 0);
    active.set(activeCount++, row);
  }

  private float radiusOf(int leader) {
    return Float.intBitsToFloat(radii.get(leader));
  }

  private float typicalDistance() {
    SplittableRandom random = new SplittableRandom(context.seed());
    float[] nearest = new float[PROBES];
    int[] references = new int[REFERENCES];
    for (int p = 0; p < PROBES; p++) {
      Arrays.setAll(references, _ -> active.get(random.nextInt(activeCount)));
      float[] squared =
          distances.squared(active.get(random.nextInt(activeCount)), references, REFERENCES);
      for (int i = 0; i < REFERENCES; i++) {
        float distance = (float) Math.sqrt(squared[i]);
        boolean isDistinct = distance > distances.resolution() && Float.isFinite(distance);
        if (isDistinct && (nearest[p] == 0 || distance < nearest[p])) {
          nearest[p] = distance;
        }
      }
    }
    Arrays.sort(nearest);
    return nearest[PROBES * 3 / 4];
  }

  /// Merges the active rows, and leaves each one's leader in `parents`.
  private void merge(float radius) {
    int before = collectLeaders();
    for (int round = 0; round < MAX_ROUNDS; round++) {
      forEachLeaf(leaders, before, (leaf, count) -> mergeLeaf(leaf, count, radius));
      int after = collectLeaders();
      // Two leaders of one large family are often separated by chance, so it takes a few rounds.
      if (after == before || (round >= 2 && before - after < after / 200)) {
        break;
      }
      before = after;
    }
    for (int i = 0; i < activeCount; i++) {
      int leader = active.get(i);
      while (parents.get(leader) != leader) {
        leader = parents.get(leader);
      }
      parents.set(active.get(i), leader);
    }
  }

  private int collectLeaders() {
    int count = 0;
    for (int i = 0; i < activeCount; i++) {
      int row = active.get(i);
      if (parents.get(row) == row) {
        leaders.set(count++, row);
      }
    }
    return count;
  }

  /// Merges each row into the nearest earlier leader of the leaf, if that is within `radius` and
  /// the family stays within twice that. Overwrites `leaf`.
  private void mergeLeaf(int[] leaf, int count, float radius) {
    int kept = 1;
    for (int i = 1; i < count; i++) {
      int row = leaf[i];
      float[] squared = distances.squared(row, leaf, kept);
      int nearest = 0;
      for (int j = 1; j < kept; j++) {
        nearest = squared[j] < squared[nearest] ? j : nearest;
      }
      float distance = (float) Math.sqrt(squared[nearest]);
      if (distance <= radius && distance + radiusOf(row) <= 2 * radius) {
        int leader = leaf[nearest];
        parents.set(row, leader);
        sizes.set(leader, sizes.get(leader) + sizes.get(row));
        float reach = distance <= distances.resolution() ? 0 : distance;
        radii.set(leader, Float.floatToIntBits(Math.max(radiusOf(leader), reach + radiusOf(row))));
      } else {
        leaf[kept++] = row;
      }
    }
  }

  /// Dissolves the families that are not isolated or too large, and makes their rows the only
  /// active ones. Families of copies always stay, because their leader is as near as any of them.
  private void dissolveCrowded() {
    if (collectLeaders() == activeCount) {
      activeCount = 0;
      return;
    }
    measureRadii();
    IntArray bystanders = IntArray.allocate(temporary, rows.count());
    for (int audit = 0; audit < AUDITS; audit++) {
      for (int i = 0; i < activeCount; i++) {
        if (bystanders.get(active.get(i)) <= MAX_BYSTANDERS) {
          bystanders.set(active.get(i), 0);
        }
      }
      forEachLeaf(active, activeCount, (leaf, count) -> countBystanders(leaf, count, bystanders));
    }
    int maxRows = Math.max(MAX_FAMILY_ROWS, rows.count() / 16);
    for (int i = 0; i < activeCount; i++) {
      int row = active.get(i);
      if (parents.get(row) == row && radiusOf(row) > 0 && sizes.get(row) > maxRows) {
        bystanders.set(row, Integer.MAX_VALUE);
      }
    }
    int previousCount = activeCount;
    activeCount = 0;
    for (int i = 0; i < previousCount; i++) {
      int row = active.get(i);
      if (bystanders.get(parents.get(row)) > MAX_BYSTANDERS) {
        activate(row);
      }
    }
  }

  /// Replaces the bounds in `radii` with the actual radii, which are often half as large.
  private void measureRadii() {
    for (int i = 0; i < activeCount; i++) {
      radii.set(active.get(i), 0);
    }
    int[] leader = new int[1];
    for (int i = 0; i < activeCount; i++) {
      context.checkCancelled();
      int row = active.get(i);
      leader[0] = parents.get(row);
      float distance =
          leader[0] == row ? 0 : (float) Math.sqrt(distances.squared(row, leader, 1)[0]);
      if (distance > Math.max(distances.resolution(), radiusOf(leader[0]))) {
        radii.set(leader[0], Float.floatToIntBits(distance));
      }
    }
  }

  /// For each family with a row in the leaf, counts the leaf's other rows that are near its leader.
  private void countBystanders(int[] leaf, int count, IntArray bystanders) {
    int[] families =
        Arrays.stream(leaf, 0, count)
            .map(parents::get)
            .filter(leader -> radiusOf(leader) > 0)
            .distinct()
            .toArray();
    for (int leader : families) {
      float reach = ISOLATION * radiusOf(leader);
      float[] squared = distances.squared(leader, leaf, count);
      for (int i = 0; i < count; i++) {
        if (squared[i] <= reach * reach && parents.get(leaf[i]) != leader) {
          bystanders.getAndIncrement(leader);
        }
      }
    }
  }

  /// Visits a new partition of the first `count` entries of `ids`.
  private void forEachLeaf(IntArray ids, int count, ObjIntConsumer<int[]> action) {
    BallCarver.carve(
        ids, count, distances, context.seed() + ++partitions, context.workspace(), action);
  }
}
