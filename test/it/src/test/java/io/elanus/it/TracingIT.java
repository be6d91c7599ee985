package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.elanus.base.config.Settings;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.node.StandaloneNode;
import io.elanus.testkit.RecordedTraces;
import io.milvus.v2.service.vector.request.UpsertReq;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;
import org.slf4j.event.KeyValuePair;

/// Tests the trace spans and the slow query log produced by Java SDK requests.
class TracingIT {
  /// A slow query threshold of 0 makes the proxy log every read.
  private static final Settings SETTINGS =
      Settings.of(
          Map.of(
              "proxy.port", "0",
              "common.http.managementPort", "-1",
              "proxy.slowQuerySpanInSeconds", "0"));

  private static ListAppender<ILoggingEvent> captureLog(String logger) {
    ListAppender<ILoggingEvent> lines = new ListAppender<>();
    lines.start();
    ((Logger) LoggerFactory.getLogger(logger)).addAppender(lines);
    return lines;
  }

  @Test
  void tracesRequestsAndLogsSlowReadWaits() throws Exception {
    ListAppender<ILoggingEvent> slowLog = captureLog("io.elanus.role.proxy.node.SlowQueryLog");
    RecordedTraces traces = new RecordedTraces();
    try (StandaloneNode node = StandaloneNode.startInMemory(SETTINGS, traces);
        SdkCalls.CloseableClient client = SdkCalls.open("http://127.0.0.1:" + node.port())) {
      SdkCalls.createAndLoadCollection(client.client(), "traced", /* dim= */ 2);
      client
          .client()
          .upsert(
              UpsertReq.builder()
                  .collectionName("traced")
                  .data(List.of(SdkCalls.row(1, 1, new float[] {1, 0})))
                  .build());
      assertThat(SdkCalls.nearest(client.client(), "traced", new float[] {1, 0}, 1)).hasSize(1);
    }

    assertThat(traces.spans().stream().map(RecordedTraces.RecordedSpan::path).distinct())
        .contains(
            "Proxy-CreateCollection/wal.broadcast/wal.append/wal.appendimpl",
            "Proxy-CreateCollection/wal.broadcast/wal.bc_callback",
            "Proxy-Upsert/wal.txn/wal.append/wal.appendimpl",
            "Proxy-Search/Delegator-Search");
    assertThat(traces.named("Proxy-Search")).allMatch(RecordedTraces.RecordedSpan::isEnded);
    assertThat(slowLog.list)
        .filteredOn(
            line -> line.getKeyValuePairs().stream().anyMatch(pair -> "Search".equals(pair.value)))
        .isNotEmpty()
        .allSatisfy(line ->
            assertThat(line.getKeyValuePairs())
                .extracting((KeyValuePair pair) -> pair.key)
                .contains("request", "tookMs", "waitedMs", "vchannel", "forTick"));
  }
}
