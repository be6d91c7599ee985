package io.elanus.server.management;

import io.elanus.role.proxy.usage.UsageLedger;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.core.instrument.distribution.DistributionStatisticConfig;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.math.BigDecimal;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Owns the meters of a process and renders them in the Prometheus text format. Every timer is a
/// histogram.
///
/// Series that start with `milvus_` have the name, unit and meaning of Milvus 2.6's, so that its
/// dashboards and alerts work. Milvus predates the conventions that Micrometer enforces, so the
/// output is rewritten:
///
/// | Micrometer | Exported |
/// | --- | --- |
/// | `milvus_*_count_total` | `milvus_*_count` |
/// | `milvus_*_latency_seconds` | `milvus_*_latency`, in milliseconds |
/// | a gauge whose `_total` was removed | the name with `_total` |
///
/// Thread-safe.
public final class MetricsExporter implements AutoCloseable {
  private static final double[] BUCKETS_NANOS = UsageLedger.latencyBoundsNanos();

  /// The groups are a comment's prefix, the name, the labels and the rest.
  private static final Pattern MILVUS_LINE =
      Pattern.compile("(# (?:HELP|TYPE) )?(milvus_\\w+)(?:\\{(.*)})? (.*)");

  private static final Pattern BOUND = Pattern.compile("(?<=\\ble=\")[0-9][^\"]*");
  private static final String LATENCY = "_latency_seconds";

  /// The only latency that Milvus measures in seconds.
  private static final String INDEX_LATENCY = "milvus_indexnode_build_index_latency";

  private static final Set<String> TOTAL_GAUGES =
      Set.of("milvus_streamingcoord_broadcaster_task", "milvus_wal_scanner");

  private static final String GO_INFO =
      """
      # HELP go_info Always 1. Milvus's dashboard finds its instances by this series.
      # TYPE go_info gauge
      go_info{version="none"} 1
      """;

  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final List<Runnable> refreshers = new CopyOnWriteArrayList<>();

  public MetricsExporter() {
    registry
        .config()
        .meterFilter(
            new MeterFilter() {
              @Override
              public DistributionStatisticConfig configure(
                  Meter.Id id, DistributionStatisticConfig config) {
                return id.getType() == Meter.Type.TIMER
                    ? DistributionStatisticConfig.builder()
                        .serviceLevelObjectives(BUCKETS_NANOS)
                        .build()
                        .merge(config)
                    : config;
              }
            });
    beforeScrape(new JvmMeters(registry)::bindOnce);
  }

  public MeterRegistry registry() {
    return registry;
  }

  /// Runs `refresher`, which may block briefly, before every scrape.
  public void beforeScrape(Runnable refresher) {
    refreshers.add(refresher);
  }

  /// Returns all series. Blocks.
  ///
  /// @param nodeId the value of the label `node_id`, which every series of Milvus gets
  public String scrape(long nodeId) {
    refreshers.forEach(Runnable::run);
    StringBuilder out = new StringBuilder(GO_INFO);
    registry.scrape().lines().forEach(line -> out.append(rewrite(line, nodeId)).append('\n'));
    return out.toString();
  }

  private static String rewrite(String line, long nodeId) {
    Matcher parts = MILVUS_LINE.matcher(line);
    if (!parts.matches()) {
      return line;
    }
    String original = parts.group(2);
    String name =
        TOTAL_GAUGES.contains(original)
            ? original + "_total"
            : original.replace("_count_total", "_count").replace(LATENCY, "_latency");
    if (parts.group(1) != null) {
      return parts.group(1) + name + " " + parts.group(4);
    }
    String labels = parts.group(3) == null ? "" : "," + parts.group(3);
    String value = parts.group(4);
    if (original.contains(LATENCY) && !name.startsWith(INDEX_LATENCY)) {
      labels = BOUND.matcher(labels).replaceAll(bound -> toMilliseconds(bound.group()));
      value = name.endsWith("_sum") || name.endsWith("_max") ? toMilliseconds(value) : value;
    }
    return name + "{node_id=\"" + nodeId + "\"" + labels + "} " + value;
  }

  private static String toMilliseconds(String seconds) {
    return new BigDecimal(seconds).movePointRight(3).stripTrailingZeros().toPlainString();
  }

  @Override
  public void close() {
    registry.close();
  }
}
