package io.elanus.server.transport;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings of the client port.
public record PortConfig(
    @Key(
            value = "proxy.bind",
            defaultValue = "127.0.0.1",
            doc = "Address that the client port listens on.")
        String bind,
    @Key(
            value = "proxy.port",
            min = "0",
            max = "65535",
            defaultValue = "19530",
            doc = "Port for gRPC and REST clients. 0 selects a free port.")
        int port,
    @Key(
            value = "proxy.grpc.serverMaxRecvSize",
            min = "1024",
            defaultValue = "67108864",
            unit = "bytes",
            doc = "Maximum size of a request.")
        int maxReceiveBytes,
    @Key(
            value = "proxy.http.requestTimeoutMs",
            defaultValue = "30000",
            unit = "ms",
            doc = "Timeout of a REST request without a `Request-Timeout` header.")
        Duration httpTimeout,
    // Number of network threads. 0 selects half the cores, but at least one.
    @Key(
            value = "proxy.netThreads",
            min = "0",
            max = "1024",
            defaultValue = "0",
            doc = Key.INTERNAL)
        int netThreads) {}
