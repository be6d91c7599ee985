package io.elanus.frontend.grpc.convert;

import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SubSearchRequest;

/// Converts the second encoding of a hybrid search: a Search request with `sub_reqs`, whose own
/// parameters are those of the reranker.
///
/// Thread-safe: stateless.
public final class SearchRequestReader {
  private SearchRequestReader() {}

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
