package io.elanus.frontend.accesslog;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the selection and rendering of access log formats.
class AccessLogTest {
  private final List<String> lines = new ArrayList<>();

  private static AccessLogEntry entry(String method, String expression) {
    return new AccessLogEntry(
        method,
        new AccessLogEntry.Client("ann", "tcp-10.0.0.1:5", "", "r1"),
        new AccessLogEntry.Outcome(
            "Failed", /* code= */ 1100, "bad\nfilter", /* inputError= */ true, /* sizeBytes= */ 12),
        /* startedMs= */ 1_000,
        /* durationNanos= */ 2_500_000,
        name -> name.equals("expr") ? expression : "");
  }

  private AccessLog log(Map<String, String> settings) {
    return new AccessLog(
        ConfigBinder.bind(AccessLogConfig.Formats.class, Settings.of(settings)), lines::add);
  }

  @Test
  void selectsFormatByMethod() {
    AccessLog log =
        log(
            Map.of(
                "proxy.accessLog.formatters.base.format", "$method_name $user_name",
                "proxy.accessLog.formatters.query.format", "$method_expr: $error_msg $unknown",
                "proxy.accessLog.formatters.query.methods", "Query, /v2/query"));

    log.write(entry("Insert", ""));
    log.write(entry("Query", "id > 3"));
    log.write(entry("/v2/query", ""));

    assertThat(lines)
        .containsExactly(
            "Insert ann", "id > 3: bad\\nfilter $unknown", "Unknown: bad\\nfilter $unknown");
  }

  @Test
  void defaultFormatShowsClientMethodAndOutcome() {
    log(Map.of()).write(entry("Insert", ""));

    assertThat(lines.getFirst())
        .isEqualTo(
            "[1970/01/01 00:00:01.002 +00:00] [ACCESS] <ann: tcp-10.0.0.1:5> Insert"
                + " [status: Failed] [code: 1100] [sdk: Unknown] [msg: bad\\nfilter] [traceID: r1]"
                + " [timeCost: 2.500ms] [database: Unknown] [collection: Unknown] [target: ]"
                + " [principal: ann] [skipRls: false]");
  }
}
