package io.elanus.frontend.grpc;

import io.elanus.base.id.NodeId;
import io.elanus.wire.service.NodeService.NodeReport;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Describes this process in the responses of Connect, GetMetrics and similar RPCs.
///
/// Thread-safe.
///
/// @param milvusVersion the Milvus version reported to clients
/// @param productVersion the Elanus version
/// @param deployMode `STANDALONE` or `DISTRIBUTED`
/// @param nodeId returns the current node id
/// @param problems returns the reasons for which this process cannot serve; must not block
/// @param reports describes all processes of the deployment; never fails
public record ProxyInfo(
    String milvusVersion,
    String productVersion,
    String deployMode,
    Supplier<NodeId> nodeId,
    String address,
    Supplier<List<String>> problems,
    Supplier<CompletableFuture<List<NodeReport>>> reports) {}
