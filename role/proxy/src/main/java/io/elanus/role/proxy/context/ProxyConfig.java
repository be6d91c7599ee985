package io.elanus.role.proxy.context;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.inference.ModelConfig;
import io.elanus.role.proxy.access.AccessConfig;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.quota.QuotaConfig;
import io.elanus.role.proxy.validation.ReadLimits;
import io.elanus.role.proxy.validation.RequestParams;
import java.time.Duration;

/// The settings of the proxy. Keys follow Milvus's configuration.
public record ProxyConfig(
    Schema schema,
    Requests requests,
    Timing timing,
    Recall recall,
    Rest rest,
    AccessConfig access,
    QuotaConfig quotas,
    ModelConfig models) {
  /// The configuration in which every setting has its default value.
  public static final ProxyConfig DEFAULT = ConfigBinder.defaults(ProxyConfig.class);

  /// Limits on a collection schema.
  public record Schema(
      @Key(
              value = "proxy.maxFieldNum",
              defaultValue = "64",
              doc = "Maximum number of fields in a collection.")
          int maxFields,
      @Key(
              value = "proxy.maxVectorFieldNum",
              defaultValue = "10",
              doc = "Maximum number of vector fields in a collection.")
          int maxVectorFields,
      @Key(
              value = "proxy.maxDimension",
              min = "2",
              defaultValue = "32768",
              doc = "Maximum dimension of a vector field.")
          int maxDimension,
      @Key(
              value = "proxy.maxVarCharLength",
              max = "65535",
              defaultValue = "65535",
              doc = "Upper limit for the max_length of a VARCHAR field, in bytes.")
          int maxVarCharLength,
      @Key(
              value = "proxy.maxShardNum",
              defaultValue = "16",
              doc = "Maximum number of shards in a collection.")
          int maxShards,
      @Key(
              value = "rootCoord.maxPartitionNum",
              defaultValue = "1024",
              doc = "Maximum number of partitions per collection.")
          int maxPartitions) {}

  /// Limits on a single request.
  public record Requests(
      @Key(
              value = "quotaAndLimits.limits.nq",
              defaultValue = "16384",
              doc = "Maximum number of query vectors in a search.")
          long maxNq,
      @Key(
              value = "quotaAndLimits.limits.topK",
              defaultValue = "16384",
              doc = "Maximum topk of a search, including its offset.")
          long maxTopK,
      @Key(
              value = "quotaAndLimits.limits.maxQueryResultWindow",
              defaultValue = "16384",
              doc = "Maximum offset plus limit of a query or hybrid search.")
          long maxQueryWindow,
      @Key(
              value = "quotaAndLimits.limits.maxGroupSize",
              defaultValue = "10",
              doc = "Maximum number of hits per group in a grouping search.")
          long maxGroupSize,
      @Key(
              value = "common.groupBy.maxGroups",
              defaultValue = "100000",
              doc = "Maximum number of groups in a query with group_by_fields.")
          int maxGroups,
      @Key(
              value = "quotaAndLimits.limits.maxInsertSize",
              empty = Key.Empty.REJECTED,
              min = "-1",
              defaultValue = "-1",
              unit = "bytes",
              doc = "Maximum size of an insert or upsert request; -1 for no limit.")
          long maxInsertBytes,
      @Key(
              value = "quotaAndLimits.limits.maxOutputSize",
              defaultValue = "104857600",
              unit = "bytes",
              doc =
                  "Maximum size of a search or query result. Each potential hit of a search"
                      + " counts as 32 bytes.")
          long maxOutputBytes) {}

  /// Settings of the REST API.
  public record Rest(
      @Key(
              value = "proxy.http.acceptTypeAllowInt64",
              defaultValue = "true",
              doc =
                  "Whether REST returns INT64 values as JSON numbers rather than strings. The header Accept-Type-Allow-Int64 overrides it.")
          boolean int64AsNumber) {}

  /// Timeouts, time thresholds and pacing.
  public record Timing(
      @Key(
              value = "common.gracefulTime",
              min = "0",
              defaultValue = "5000",
              unit = "ms",
              doc = "Maximum staleness of a read with Bounded consistency.")
          Duration gracefulTime,
      @Key(
              value = "proxy.slowQuerySpanInSeconds",
              min = "0",
              defaultValue = "1",
              unit = "s",
              doc = "Latency above which a read or write is logged and counted as slow.")
          Duration slowQuery,
      @Key(
              value = "proxy.requestTimeout",
              defaultValue = "600",
              unit = "s",
              doc = "Timeout of a request for which the client set no deadline.")
          Duration defaultTimeout,
      @Key(
              value = "elanus.proxy.maxLookupRate",
              defaultValue = "10000",
              doc =
                  "Maximum number of calls per second with which all proxies together fill their"
                      + " collection and route caches from the coordinator. Further calls wait.")
          int maxLookupRate) {}

  /// The recall target, and the sampling that enforces it.
  public record Recall(
      @Key(
              value = PropertyKeys.SEARCH_RECALL,
              min = "0",
              max = "1",
              defaultValue = "0.97",
              doc =
                  "Recall that searches of approximate dense indexes aim at, from 0.5 to 1, unless"
                      + " the search, its collection or its database sets another. 0 takes"
                      + " parameters such as `ef` and `nprobe` literally.")
          double target,
      @Key(
              value = "elanus.recall.timeShare",
              min = "0",
              max = "1",
              defaultValue = "0.005",
              doc =
                  "Fraction of the time in which each proxy may run exact searches to sample the"
                      + " recall of live searches. For a limited time, it is 10 times as large"
                      + " while a recall is unknown, and 20 times while it is corrected. 0 disables"
                      + " sampling, and with it the correction of the search effort.")
          double timeShare,
      @Key(
              value = "elanus.recall.maxReadRate",
              min = "0.01",
              defaultValue = "2",
              unit = "MB",
              doc = "Average disk reads per second that each proxy may cause by sampling recall.")
          double maxReadMb,
      @Key(
              value = "elanus.recall.initialEffort",
              min = "0.015625",
              max = "64",
              defaultValue = "2",
              doc = Key.INTERNAL)
          double initialEffort) {
    public Recall {
      if (PropertyKeys.tryParseRecall(Double.toString(target)) == null) {
        throw DbException.invalid(
            PropertyKeys.SEARCH_RECALL + " must be " + RequestParams.RECALL_VALUES);
      }
    }
  }

  /// Returns the read limits of a collection, which are higher if its `query_mode` is `large_topk`.
  public ReadLimits limits(CachedCollection collection) {
    ReadLimits limits =
        new ReadLimits(requests.maxNq(), requests.maxTopK(), requests.maxQueryWindow());
    return collection.hasProperty(PropertyKeys.QUERY_MODE, PropertyKeys.QUERY_MODE_LARGE_TOPK)
        ? limits.forLargeTopK()
        : limits;
  }
}
