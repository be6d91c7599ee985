package io.elanus.frontend.rest.convert;

import static io.elanus.frontend.rest.convert.RestReadOptions.putIfSet;

import io.elanus.base.schema.IndexParamKeys;
import io.elanus.wire.service.DdlRequest;
import java.util.Map;
import java.util.TreeMap;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Converts the `indexParams` entries of a REST request.
///
/// Thread-safe.
public final class RestIndexParams {
  private RestIndexParams() {}

  /// Returns the index parameters of an `indexParams` entry. Its `params` object remains one JSON
  /// string, the form that gRPC clients send and expect from DescribeIndex.
  private static Map<String, String> params(JsonNode node) {
    Map<String, String> params = new TreeMap<>();
    ObjectNode nested = JsonMembers.getObjectOrEmpty(node, "params");
    if (!nested.isEmpty()) {
      params.put("params", nested.toString());
    }
    putIfSet(params, IndexParamKeys.METRIC_TYPE, JsonMembers.getString(node, "metricType", ""));
    putIfSet(params, IndexParamKeys.INDEX_TYPE, JsonMembers.getString(node, "indexType", ""));
    return params;
  }

  /// Returns the DDL that creates an index. An empty `name` selects the default name.
  public static DdlRequest.CreateIndex toDdl(
      RestCall call, String collection, String field, String name, Map<String, String> params) {
    return new DdlRequest.CreateIndex(
        call.database(), collection, field, name, params, /* buildParams= */ Map.of());
  }

  /// Returns the DDL that creates the index described by `entry` on `field`.
  public static DdlRequest.CreateIndex read(
      RestCall call, String collection, String field, JsonNode entry) {
    return toDdl(
        call, collection, field, JsonMembers.getString(entry, "indexName", ""), params(entry));
  }
}
