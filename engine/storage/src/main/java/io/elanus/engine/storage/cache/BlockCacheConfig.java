package io.elanus.engine.storage.cache;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings of the [BlockCache].
public record BlockCacheConfig(
    @Key(
            value = "elanus.cache.path",
            defaultValue = "",
            doc =
                "Directory of the block cache for S3 objects, which processes on one host may"
                    + " share. Empty means `cache` in `localStorage.path`.")
        String path,
    @Key(
            value = "elanus.cache.maxBytes",
            defaultValue = "0",
            min = "0",
            doc =
                "Disk space for the block cache of one QueryNode, in bytes; 0 sets no limit. In"
                    + " any case the cache leaves a tenth of its disk free, or half of the space"
                    + " that others do not use if that is less.")
        long maxBytes,
    @Key(
            value = "elanus.cache.fetchTimeout",
            defaultValue = "10s",
            unit = "s",
            doc =
                "Time without a response from the object store after which a request for data that"
                    + " is not cached fails with a retriable error.")
        Duration fetchTimeout,
    @Key(
            value = "queryNode.segcore.tieredStorage.evictionEnabled",
            defaultValue = "true",
            doc =
                "Whether the block cache evicts data of loaded segments. If not, they can exceed"
                    + " `elanus.cache.maxBytes`.")
        boolean isEvictionEnabled,
    @Key(
            value = "queryNode.segcore.tieredStorage.cacheTtl",
            defaultValue = "0",
            min = "0",
            unit = "s",
            doc =
                "Time without reads after which the data of a segment is evicted from the block"
                    + " cache even if there is room; 0 keeps it.")
        Duration ttl) {}
