package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.codec.WireJson;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Publishes this process's [HealthReport] in the metadata store, and mirrors those of all
/// processes. A report has a lease of its own, so that it outlives an eviction but not its process.
///
/// Confined to its event loop, except for [#all], [#refresh] and [#close].
final class HealthReports implements AutoCloseable {
  static final String PREFIX = "session/health/";

  private static final Logger log = LoggerFactory.getLogger(HealthReports.class);

  private final MetaStore meta;
  private final Threads threads;
  private final Loop loop;
  private final Duration ttl;
  private final PrefixWatcher watcher;

  private volatile Map<NodeId, HealthReport> reports = Map.of();
  private volatile @Nullable LeaseKeeper lease;
  private volatile boolean closed;

  /// The first node id of the process, so that a report under a later id replaces the former one.
  private @Nullable NodeId key;

  private CompletableFuture<?> write = CompletableFuture.completedFuture(null);

  /// Creates a mirror that runs `onChange` on `loop` after each change.
  HealthReports(MetaStore meta, Threads threads, Loop loop, Duration ttl, Runnable onChange) {
    this.meta = meta;
    this.threads = threads;
    this.loop = loop;
    this.ttl = ttl;
    this.watcher =
        new PrefixWatcher(
            meta,
            threads,
            loop,
            PREFIX,
            entries -> {
              reports = parse(entries.values());
              onChange.run();
            });
  }

  private static Map<NodeId, HealthReport> parse(Collection<KeyValue> entries) {
    Map<NodeId, HealthReport> parsed = new TreeMap<>();
    for (KeyValue entry : entries) {
      try {
        HealthReport report = WireJson.read(entry.value(), HealthReport.class);
        parsed.put(report.member().node(), report);
      } catch (DbException e) {
        log.atDebug().setCause(e).log("ignoring a health report, perhaps of a later release");
      }
    }
    return parsed;
  }

  CompletableFuture<Void> start() {
    return watcher.start();
  }

  /// Returns a future that completes when [#all] includes every report stored before this call.
  CompletableFuture<Void> refresh() {
    return watcher.refresh();
  }

  /// Returns the reports in the order of their node ids.
  Collection<HealthReport> all() {
    return reports.values();
  }

  boolean isUnconfirmed() {
    LeaseKeeper held = lease;
    return held != null && held.isUnconfirmed();
  }

  /// Takes a step toward storing `report`, or toward deleting it if it says nothing. The caller
  /// repeats the call periodically, which also makes up for failed writes and expired leases.
  void publish(HealthReport report) {
    LeaseKeeper held = lease;
    boolean isEmpty = report.states().isEmpty() && !report.hasWithdrawn();
    if (!write.isDone()) {
      return;
    }
    if (held != null && (isEmpty || held.lost().isDone())) {
      lease = null;
      held.release();
    } else if (!isEmpty && (held == null || !report.equals(reports.get(report.member().node())))) {
      key = key == null ? report.member().node() : key;
      String path = PREFIX + key;
      write =
          (held == null ? grantLease() : CompletableFuture.completedFuture(held))
              .thenCompose(granted ->
                  meta.txn(Txn.builder().put(path, WireJson.write(report), granted.id()).build()));
    }
  }

  private CompletableFuture<LeaseKeeper> grantLease() {
    return LeaseKeeper.grant(meta, threads, loop.unlessClosed(), ttl)
        .thenApply(granted -> {
          lease = granted;
          if (closed) {
            granted.release();
          }
          return granted;
        });
  }

  @Override
  public void close() {
    closed = true;
    watcher.close();
    LeaseKeeper held = lease;
    if (held != null) {
      held.release();
    }
  }
}
