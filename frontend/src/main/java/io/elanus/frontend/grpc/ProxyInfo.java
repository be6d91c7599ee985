package io.elanus.frontend.grpc;

import java.util.List;
import java.util.function.Supplier;

/// Describes this process in the responses of Connect, GetMetrics and similar RPCs.
///
/// Immutable.
///
/// @param milvusVersion the Milvus version reported to clients
/// @param productVersion the Elanus version
/// @param deployMode `STANDALONE` or `DISTRIBUTED`
/// @param health evaluated on every health check; must not block
public record ProxyInfo(
    String milvusVersion,
    String productVersion,
    String deployMode,
    long nodeId,
    String address,
    Supplier<Health> health) {

  /// The result of a health check. `reasons` is empty if the node is healthy.
  public record Health(boolean healthy, List<String> reasons) {}
}
