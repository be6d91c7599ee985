package io.elanus.engine.log.object;

import io.elanus.base.config.Key;

/// Settings of an [ObjectWal].
public record ObjectWalConfig(
    @Key(
            value = "elanus.wal.maxObjectsPerSecond",
            defaultValue = "18",
            doc =
                "Rate at which a process uploads WAL objects below 4 MiB with `mq.type: object`."
                    + " Beyond it, writes wait and share an object.")
        int maxObjectsPerSecond) {}
