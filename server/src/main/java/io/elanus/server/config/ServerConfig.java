package io.elanus.server.config;

import io.elanus.base.config.Key;
import io.elanus.base.fs.DiskBudget;
import java.time.Duration;

/// Process-level settings.
public record ServerConfig(
    @Key(
            value = "common.http.managementPort",
            min = "-1",
            max = "65535",
            defaultValue = "9091",
            doc =
                "Port for health checks, metrics and the web console. 0 selects a free port;"
                    + " -1 disables it.")
        int managementPort,
    @Key(
            value = "elanus.management.bind",
            defaultValue = "127.0.0.1",
            doc = "Address that the management port listens on.")
        String managementBind,
    @Key(
            value = "elanus.management.tlsMode",
            empty = Key.Empty.REJECTED,
            min = "0",
            max = "2",
            defaultValue = "0",
            doc =
                "TLS mode of the management port: 0 for plaintext, 1 for TLS, 2 for mutual TLS. It uses"
                    + " the files in `tls.*`. Health checks and metrics remain available in plaintext.")
        int managementTlsMode,
    // The size at which the embedded WAL rolls over to a new segment file. On a small disk, it is
    // lowered to 1/256 of the disk.
    @Key(
            value = "wal.segmentSize",
            max = "1024",
            defaultValue = "64",
            unit = "MB",
            doc = Key.INTERNAL)
        int walSegmentMb,
    // Several QueryNodes in a standalone server exercise replicas and resource groups.
    @Key(
            value = "elanus.standalone.queryNodes",
            min = "1",
            max = "64",
            defaultValue = "1",
            doc = Key.INTERNAL)
        int queryNodes,
    @Key(
            value = "elanus.storage.forceStart",
            defaultValue = "false",
            doc =
                "Whether to start although the metadata, the WAL and the object store do not belong"
                    + " together. What the metadata does not describe becomes inaccessible, and"
                    + " unreferenced objects are kept from then on. In a file or a variable, its value is not true but the current date in UTC, such as 2027-01-31, so that it expires.")
        boolean forceStart,
    // The time for which a large forward step of the system clock is reported and ignored. 0
    // follows every step at once, as on systems other than Linux.
    @Key(
            value = "elanus.clock.stepProbation",
            min = "0",
            unit = "s",
            defaultValue = "5m",
            doc = Key.INTERNAL)
        Duration stepProbation,
    @Key(
            value = DiskBudget.SETTING,
            min = "0",
            unit = "MB",
            defaultValue = "0",
            doc =
                "Free disk space below which a standalone server rejects inserts and upserts, and a"
                    + " process of a cluster reports its disk as full. 0 means 2% of the disk, from 16"
                    + " MB to 1 GB.")
        int minFreeMb) {}
