package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import java.util.function.IntFunction;

/// The outcome of a training.
///
/// @param centroids returns the point of a list
/// @param lists the list of each row, or [ClusteredIndex#NONE] for an outlier
/// @param parents the points of the parents, if there are any
/// @param childCounts for each parent, the number of the consecutive lists that belong to it
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record Clustering(
    int count,
    IntFunction<float[]> centroids,
    IntArray lists,
    float[][] parents,
    int[] childCounts) {}
