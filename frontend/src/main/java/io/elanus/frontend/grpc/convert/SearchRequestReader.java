package io.elanus.frontend.grpc.convert;

import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SubSearchRequest;

/// Converts protobuf search requests to those of the proxy API.
///
/// Thread-safe.
public final class SearchRequestReader {
  private SearchRequestReader() {}

  /// Converts the alternative encoding of a hybrid search: a Search request with `sub_reqs`, whose
  /// search parameters are those of the reranker.
  public static HybridSearchRequest toHybridMessage(SearchRequest request) {
    HybridSearchRequest.Builder hybrid =
        HybridSearchRequest.newBuilder()
            .setDbName(request.getDbName())
            .setCollectionName(request.getCollectionName())
            .setNamespace(request.getNamespace())
            .addAllPartitionNames(request.getPartitionNamesList())
            .addAllRankParams(request.getSearchParamsList())
            .addAllOutputFields(request.getOutputFieldsList())
            .setFunctionScore(request.getFunctionScore())
            .setUseDefaultConsistency(request.getUseDefaultConsistency())
            .setConsistencyLevelValue(request.getConsistencyLevelValue())
            .setGuaranteeTimestamp(request.getGuaranteeTimestamp());
    for (SubSearchRequest sub : request.getSubReqsList()) {
      hybrid
          .addRequestsBuilder()
          .setCollectionName(request.getCollectionName())
          .setNamespace(sub.getNamespace())
          .setDsl(sub.getDsl())
          .putAllExprTemplateValues(sub.getExprTemplateValuesMap())
          .setPlaceholderGroup(sub.getPlaceholderGroup())
          .setNq(sub.getNq())
          .addAllSearchParams(sub.getSearchParamsList());
    }
    return hybrid.build();
  }
}
