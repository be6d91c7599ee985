package io.elanus.bench.scale;

/// The size of a cluster whose collections are all alike, indexed and loaded with one replica.
///
/// @param nodes the processes of all roles, including the proxies
/// @param channels the PChannels
/// @param shards the shards per collection
/// @param fields the fields per collection
/// @param segments the flushed segments of all collections
public record ClusterSize(
    int nodes, int proxies, int channels, int collections, int shards, int fields, long segments) {}
