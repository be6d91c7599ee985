package io.elanus.role.proxy.context;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.inference.ModelConfig;
import io.elanus.role.proxy.access.AccessConfig;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.quota.QuotaConfig;
import io.elanus.role.proxy.validation.ReadLimits;
import java.time.Duration;

/// Settings of the proxy, under Milvus' documented names.
///
/// Immutable.
public record ProxyConfig(
    Schema schema,
    Requests requests,
    Timing timing,
    Rest rest,
    AccessConfig access,
    QuotaConfig quotas,
    ModelConfig models) {
  public static final ProxyConfig DEFAULT =
      new ProxyConfig(
          ConfigBinder.defaults(Schema.class),
          ConfigBinder.defaults(Requests.class),
          ConfigBinder.defaults(Timing.class),
          ConfigBinder.defaults(Rest.class),
          ConfigBinder.defaults(AccessConfig.class),
          QuotaConfig.DEFAULT,
          ModelConfig.DEFAULT);

  /// What a schema may hold.
  public record Schema(
      @Key(
              value = "proxy.maxFieldNum",
              defaultValue = "64",
              doc = "Fields of a collection at most.")
          int maxFields,
      @Key(
              value = "proxy.maxVectorFieldNum",
              defaultValue = "10",
              doc = "Vector fields of a collection at most.")
          int maxVectorFields,
      @Key(
              value = "proxy.maxDimension",
              min = "2",
              defaultValue = "32768",
              doc = "Dimension of a vector field at most.")
          int maxDimension,
      @Key(
              value = "proxy.maxVarCharLength",
              max = "65535",
              defaultValue = "65535",
              doc = "Bytes that max_length of a VARCHAR field may ask for.")
          int maxVarCharLength,
      @Key(
              value = "proxy.maxShardNum",
              defaultValue = "16",
              doc = "Shards of a collection at most.")
          int maxShards,
      @Key(
              value = "rootCoord.maxPartitionNum",
              defaultValue = "1024",
              doc = "Partitions of a collection at most.")
          int maxPartitions) {}

  /// What one request may ask for.
  public record Requests(
      @Key(
              value = "quotaAndLimits.limits.nq",
              defaultValue = "16384",
              doc = "Query vectors of a search at most.")
          long maxNq,
      @Key(
              value = "quotaAndLimits.limits.topK",
              defaultValue = "16384",
              doc = "Hits of a query vector at most; also bounds the offset.")
          long maxTopK,
      @Key(
              value = "quotaAndLimits.limits.maxQueryResultWindow",
              defaultValue = "16384",
              doc = "Offset + limit of a query at most.")
          long maxQueryWindow,
      @Key(
              value = "quotaAndLimits.limits.maxGroupSize",
              defaultValue = "10",
              doc = "Hits of a group at most in a grouping search.")
          long maxGroupSize,
      @Key(
              value = "common.groupBy.maxGroups",
              defaultValue = "100000",
              doc = "Groups at most that a query may make of its rows.")
          int maxGroups,
      @Key(
              value = "quotaAndLimits.limits.maxInsertSize",
              min = "-1",
              defaultValue = "-1",
              unit = "bytes",
              doc = "Bytes of one insert or upsert at most; -1 for no limit.")
          long maxInsertBytes,
      @Key(
              value = "quotaAndLimits.limits.maxOutputSize",
              defaultValue = "104857600",
              unit = "bytes",
              doc =
                  "Bytes that a search or query may answer; a hit that a search may have counts as 32.")
          long maxOutputBytes) {}

  /// Settings of the REST API.
  public record Rest(
      @Key(
              value = "proxy.http.acceptTypeAllowInt64",
              defaultValue = "true",
              doc =
                  "Whether REST returns INT64 values as JSON numbers rather than strings. The header Accept-Type-Allow-Int64 overrides it.")
          boolean int64AsNumber) {}

  /// Times.
  public record Timing(
      @Key(
              value = "common.gracefulTime",
              min = "0",
              defaultValue = "5000",
              unit = "ms",
              doc = "How old the data of a Bounded read may be.")
          Duration gracefulTime,
      @Key(
              value = "proxy.slowQuerySpanInSeconds",
              min = "0",
              defaultValue = "1",
              unit = "s",
              doc = "Searches and queries that take longer are logged and counted as slow.")
          Duration slowQuery,
      @Key(
              value = "proxy.requestTimeout",
              defaultValue = "600",
              unit = "s",
              doc = "Time for a request whose client set no deadline.")
          Duration defaultTimeout) {}

  /// Returns the read limits of a collection, which are higher if its `query_mode` is `large_topk`.
  public ReadLimits limits(CachedCollection collection) {
    ReadLimits limits =
        new ReadLimits(requests.maxNq(), requests.maxTopK(), requests.maxQueryWindow());
    return collection.hasProperty(PropertyKeys.QUERY_MODE, PropertyKeys.QUERY_MODE_LARGE_TOPK)
        ? limits.forLargeTopK()
        : limits;
  }
}
