package io.elanus.adapter.etcd;

import io.elanus.base.error.HealthProblem;
import io.etcd.jetcd.maintenance.StatusResponse;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.net.Proxy;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Compares the database of each member of etcd with its quota. One member that exceeds it raises
/// the alarm NOSPACE, after which all reject writes until an operator disarms it.
///
/// The status of a member has its quota from etcd 3.6 on. Older ones export it only as a metric.
///
/// Thread-safe: guarded by `this`.
final class EtcdSpace {
  static final String REMEDY = "compact and defragment etcd, then run 'etcdctl alarm disarm'";

  private static final Logger log = LoggerFactory.getLogger(EtcdSpace.class);
  private static final long DEFAULT_QUOTA_BYTES = 2L << 30;
  private static final int WARNING_PERCENT = 80;
  private static final int TIMEOUT_MS = 3000;
  private static final int MAX_METRICS_BYTES = 4 << 20;

  /// The metrics are large, and a quota changes only with a restart.
  private static final int CHECKS_PER_DOWNLOAD = 30;

  /// jetcd does not know the field `dbSizeQuota`, and reveals it only in the text of a response.
  private static final Pattern QUOTA_FIELD =
      Pattern.compile("(?m)^(?:12|dbSizeQuota): (\\d{1,18})$");

  private static final Pattern QUOTA_METRIC =
      Pattern.compile("(?m)^etcd_server_quota_backend_bytes (-?\\d+(?:\\.\\d+)?(?:e\\+\\d\\d)?)$");

  private final EtcdConfig config;
  private final Function<URI, CompletableFuture<StatusResponse>> statuses;
  private final @Nullable SSLSocketFactory tls;

  /// The last quota in the metrics of each member. A negative one is disabled.
  private final Map<URI, Long> exportedQuotas = new HashMap<>();

  private long checks;

  EtcdSpace(
      EtcdConfig config,
      Function<URI, CompletableFuture<StatusResponse>> statuses,
      @Nullable SSLSocketFactory tls) {
    this.config = config;
    this.statuses = statuses;
    this.tls = tls;
  }

  /// Returns the worst problem of the members that respond. Blocks.
  synchronized Optional<HealthProblem> check() {
    Map<URI, CompletableFuture<StatusResponse>> asked = new LinkedHashMap<>();
    config.uris().forEach(member -> asked.put(member, statuses.apply(member)));
    boolean downloads = checks++ % CHECKS_PER_DOWNLOAD == 0;
    HealthProblem warning = null;
    for (Map.Entry<URI, CompletableFuture<StatusResponse>> each : asked.entrySet()) {
      URI member = each.getKey();
      try {
        StatusResponse status = each.getValue().get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
        long quota = quotaOf(member, status, downloads);
        String detail =
            "%s has %d bytes, of which %d are in use, and a quota of %d"
                .formatted(member, status.getDbSize(), status.getDbSizeInUse(), quota);
        if (status.getErrorList().stream().anyMatch(error -> error.contains("NOSPACE"))) {
          String cause = "its alarm NOSPACE rejects all writes; " + REMEDY;
          return Optional.of(new HealthProblem("etcd", "full", cause, detail));
        }
        if (isAlmostFull(status, quota)) {
          String cause =
              "a member has used %d %% of its quota; compact and defragment etcd, or raise --quota-backend-bytes"
                  .formatted(WARNING_PERCENT);
          warning = new HealthProblem("etcd", "almost full", cause, detail);
        }
      } catch (ExecutionException | TimeoutException e) {
        log.atDebug().setCause(e).log("no status from {}", member);
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
        break;
      }
    }
    return Optional.ofNullable(warning);
  }

  private static boolean isAlmostFull(StatusResponse status, long quota) {
    return quota > 0 && status.getDbSize() >= quota / 100 * WARNING_PERCENT;
  }

  private long quotaOf(URI member, StatusResponse status, boolean downloads) {
    Matcher field = QUOTA_FIELD.matcher(status.toString());
    if (field.find()) {
      return Long.parseLong(field.group(1));
    }
    Long known = exportedQuotas.get(member);
    // After a warning, the operator may have raised it.
    if (downloads || known == null || isAlmostFull(status, known)) {
      // A database that has outgrown the default most likely has a higher quota.
      long assumed = status.getDbSize() > DEFAULT_QUOTA_BYTES ? -1 : DEFAULT_QUOTA_BYTES;
      known = downloadQuota(member).orElse(assumed);
      exportedQuotas.put(member, known);
    }
    return known;
  }

  private Optional<Long> downloadQuota(URI member) {
    try {
      URLConnection connection =
          URI.create((tls == null ? "http://" : "https://") + member.getRawAuthority() + "/metrics")
              .toURL()
              .openConnection(Proxy.NO_PROXY);
      if (connection instanceof HttpsURLConnection secure) {
        secure.setSSLSocketFactory(tls);
      }
      connection.setConnectTimeout(TIMEOUT_MS);
      connection.setReadTimeout(TIMEOUT_MS);
      try (InputStream body = connection.getInputStream()) {
        Matcher metric =
            QUOTA_METRIC.matcher(
                new String(body.readNBytes(MAX_METRICS_BYTES), StandardCharsets.UTF_8));
        return metric.find()
            ? Optional.of(new BigDecimal(metric.group(1)).longValue())
            : Optional.empty();
      }
    } catch (IOException e) {
      log.atDebug().setCause(e).log("no metrics from {}", member);
      return Optional.empty();
    }
  }
}
