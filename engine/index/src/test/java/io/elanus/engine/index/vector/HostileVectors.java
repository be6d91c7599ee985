package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Seeded vectors that mix ordinary rows with the *populations* that break graph indexes and
/// quantizers, and judge an index separately on the queries of each population.
public final class HostileVectors {
  public static final int DIM = 48;

  /// Ordinary rows lie in a subspace of this dimension, as embeddings roughly do.
  private static final int INTRINSIC_DIM = 12;

  private static final int QUERIES = 40;

  private final SplittableRandom random;
  private final float[][] basis = new float[INTRINSIC_DIM][];
  private final List<float[]> rows = new ArrayList<>();
  private final Map<String, List<float[]>> queries = new TreeMap<>();

  private HostileVectors(long seed) {
    random = new SplittableRandom(seed);
    Arrays.setAll(basis, _ -> noise(1));
    queries.put("unseen", Stream.generate(this::ordinary).limit(QUERIES).toList());
  }

  /// Returns `count` rows, of which about half belong to hostile populations.
  public static HostileVectors mixed(long seed, int count) {
    HostileVectors data = new HostileVectors(seed);
    int size = count / 24;
    data.add("zero", size, () -> new float[DIM]);
    data.addFamilies("copies", size / 50, 50, () -> new float[DIM]);
    data.addFamilies("small families", size / 40, 40, () -> data.noise(0.01));
    // Every scale, because a family can be too tight for codes but too loose to be isolated.
    for (double radius : new double[] {0.3, 0.15, 0.03, 0.003}) {
      data.addFamilies("ball of radius " + radius, 1, size, () -> data.noise(radius));
    }
    data.addFamilies(
        "nested", 1, size, () -> data.noise(Math.pow(10, -0.5 - 2 * data.random.nextDouble())));
    float[] direction = data.noise(1);
    data.addFamilies("line", 1, size, () -> scaled(direction, data.random.nextDouble()));
    float[] offset = data.noise(20);
    data.add("distant cluster", size, () -> sum(offset, scaled(data.ordinary(), 8)));
    data.add("outliers", 60, () -> data.noise(1000));
    data.add("ordinary", count - data.rows.size(), data::ordinary);
    return data.shuffled();
  }

  /// Returns `count` rows that are all in families of 50, with the given radius.
  public static HostileVectors families(long seed, int count, double radius) {
    HostileVectors data = new HostileVectors(seed);
    data.addFamilies("families", count / 50, 50, () -> data.noise(radius));
    return data.shuffled();
  }

  private HostileVectors shuffled() {
    Collections.shuffle(rows, random);
    return this;
  }

  private void addFamilies(String name, int families, int size, Supplier<float[]> deviation) {
    List<float[]> centers = Stream.generate(this::ordinary).limit(families).toList();
    add(name, families * size, () -> sum(centers.get(random.nextInt(families)), deviation.get()));
  }

  /// Adds a population. Half of its queries are rows, and half are new draws.
  private void add(String name, int count, Supplier<float[]> generator) {
    List<float[]> drawn = Stream.generate(generator).limit(count + QUERIES / 2).toList();
    rows.addAll(drawn.subList(0, count));
    queries.put(name, drawn.subList(drawn.size() - QUERIES, drawn.size()));
  }

  /// Returns a vector of about unit length.
  private float[] ordinary() {
    float[] vector = new float[DIM];
    for (float[] axis : basis) {
      vector = sum(vector, scaled(axis, random.nextGaussian() / Math.sqrt(INTRINSIC_DIM)));
    }
    return vector;
  }

  private float[] noise(double length) {
    float[] vector = new float[DIM];
    for (int i = 0; i < DIM; i++) {
      vector[i] = (float) (random.nextGaussian() * length / Math.sqrt(DIM));
    }
    return vector;
  }

  private static float[] scaled(float[] vector, double factor) {
    float[] result = new float[DIM];
    for (int i = 0; i < DIM; i++) {
      result[i] = (float) (vector[i] * factor);
    }
    return result;
  }

  private static float[] sum(float[] a, float[] b) {
    float[] result = a.clone();
    for (int i = 0; i < DIM; i++) {
      result[i] += b[i];
    }
    return result;
  }

  public Column column() {
    return TestVectors.column(rows.toArray(float[][]::new));
  }

  /// Returns each population's recall at `k`. A hit counts if it scores as well as the true `k`-th
  /// one, so any of several equal rows does.
  public Map<String, Double> recall(
      VectorIndex index, int k, SearchParams params, @Nullable RowSet filter) {
    VectorIndex exact = index.exhaustive();
    double sign = index.metric().isLargerBetter() ? 1 : -1;
    TopK expected = new TopK();
    TopK actual = new TopK();
    Map<String, Double> recalls = new TreeMap<>();
    queries.forEach((name, vectors) -> {
      int good = 0;
      for (float[] query : vectors) {
        exact.search(TestVectors.column(query), 0, k, SearchParams.DEFAULT, filter, expected);
        index.search(TestVectors.column(query), 0, k, params, filter, actual);
        assertThat(TestVectors.rowsOf(actual))
            .hasSize(expected.size())
            .doesNotHaveDuplicates()
            .allMatch(row -> filter == null || filter.contains(row));
        float worst = expected.scoreAt(expected.size() - 1);
        for (int i = 0; i < actual.size(); i++) {
          good += sign * (actual.scoreAt(i) - worst) >= -3 * Math.ulp(worst) ? 1 : 0;
        }
      }
      recalls.put(name, (double) good / (expected.size() * vectors.size()));
    });
    return recalls;
  }
}
