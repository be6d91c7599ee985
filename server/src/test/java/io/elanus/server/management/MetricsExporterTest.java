package io.elanus.server.management;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/// Tests the names and units of the exported series.
class MetricsExporterTest {
  @AutoClose private final MetricsExporter exporter = new MetricsExporter();

  @Test
  void latenciesOfMilvusAreHistogramsInMilliseconds() {
    exporter
        .registry()
        .timer("milvus_proxy_sq_latency", "query_type", "search")
        .record(Duration.ofMillis(3));

    assertThat(exporter.scrape(/* nodeId= */ 7).lines())
        .contains(
            "# TYPE milvus_proxy_sq_latency histogram",
            "milvus_proxy_sq_latency_bucket{node_id=\"7\",query_type=\"search\",le=\"2\"} 0",
            "milvus_proxy_sq_latency_bucket{node_id=\"7\",query_type=\"search\",le=\"4\"} 1",
            "milvus_proxy_sq_latency_bucket{node_id=\"7\",query_type=\"search\",le=\"+Inf\"} 1",
            "milvus_proxy_sq_latency_sum{node_id=\"7\",query_type=\"search\"} 3");
  }

  @Test
  void otherLatenciesAreHistogramsInSeconds() {
    exporter.registry().timer("elanus_task_duration").record(Duration.ofMillis(3));

    assertThat(exporter.scrape(/* nodeId= */ 7).lines())
        .contains(
            "elanus_task_duration_seconds_bucket{le=\"0.004\"} 1",
            "elanus_task_duration_seconds_sum 0.003");
  }

  @Test
  void countersOfMilvusKeepTheirNames() {
    exporter.registry().counter("milvus_proxy_req_count").increment();

    assertThat(exporter.scrape(/* nodeId= */ 7).lines())
        .contains("milvus_proxy_req_count{node_id=\"7\"} 1.0");
  }
}
