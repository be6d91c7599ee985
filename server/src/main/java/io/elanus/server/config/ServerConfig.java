package io.elanus.server.config;

import io.elanus.base.config.Key;

/// Settings of the process itself.
///
/// Immutable.
public record ServerConfig(
    @Key(
            value = "common.http.managementPort",
            min = "-1",
            max = "65535",
            defaultValue = "9091",
            doc = "Port of health, metrics and the status page; 0 takes a free one, -1 opens none.")
        int managementPort,
    @Key(
            value = "elanus.management.bind",
            defaultValue = "127.0.0.1",
            doc = "Address that the management port listens on.")
        String managementBind,
    @Key(
            value = "wal.segmentSize",
            max = "1024",
            defaultValue = "64",
            unit = "MB",
            doc = "Size at which a file of the log is full.")
        int walSegmentMb,
    @Key(
            value = "elanus.standalone.queryNodes",
            min = "1",
            max = "64",
            defaultValue = "1",
            doc =
                "QueryNodes inside a standalone server; more than one let replicas and resource"
                    + " groups be tried without a cluster.")
        int queryNodes) {}
