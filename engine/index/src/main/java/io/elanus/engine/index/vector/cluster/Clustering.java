package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import java.util.function.IntFunction;

/// The outcome of a training.
///
/// @param centroids returns the point of a list
/// @param lists the list of each row, or [ClusteredIndex#NONE] for an outlier
record Clustering(int count, IntFunction<float[]> centroids, IntArray lists) {}
