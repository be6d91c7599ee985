package io.elanus.server.status;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.Coordinator;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.DataCoordService.ListStoredSizes;
import io.elanus.wire.service.DataCoordService.StoredSize;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Gauges of the catalog and its jobs, which only the active coordinator exports. They visit every
/// collection, so they are computed on a scrape, and at most once per second.
///
/// Thread-safe: guarded by `this`.
public final class CoordinatorMeters {
  private static final Logger log = LoggerFactory.getLogger(CoordinatorMeters.class);
  private static final Duration MIN_INTERVAL = Duration.ofSeconds(1);
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private final NodeStatus status;
  private final Clock clock;
  private final List<MultiGauge> all = new ArrayList<>();
  private final MultiGauge collections;
  private final MultiGauge loaded;
  private final MultiGauge storedBytes;
  private final MultiGauge imports;
  private final MultiGauge unindexedRows;
  private final MultiGauge failedIndexes;
  private final MultiGauge timestampLead;
  private final MultiGauge backupAge;

  @GuardedBy("this")
  private Deadline nextRefresh;

  public CoordinatorMeters(NodeStatus status, MeterRegistry registry, Clock clock) {
    this.status = status;
    this.clock = clock;
    this.nextRefresh = Deadline.after(clock, Duration.ZERO);
    this.collections = gauge(registry, "milvus_rootcoord_collection_num", "Number of collections");
    this.loaded =
        gauge(registry, "milvus_querycoord_collection_num", "Number of loaded collections");
    this.storedBytes =
        gauge(registry, "milvus_datacoord_stored_binlog_size", "Bytes of flushed segments");
    this.imports = gauge(registry, "milvus_datacoord_import_jobs", "Retained import jobs by state");
    this.unindexedRows =
        gauge(
            registry,
            "elanus_index_pending_rows",
            "Flushed rows that wait for an index, summed over all indexes");
    this.failedIndexes =
        gauge(registry, "elanus_index_failed", "Number of indexes with a failed build");
    this.timestampLead =
        gauge(registry, "elanus_clock_lead_seconds", "Lead of the timestamps over the clock");
    this.backupAge = gauge(registry, "elanus_backup_age_seconds", "Age of the last backup");
  }

  private MultiGauge gauge(MeterRegistry registry, String name, String description) {
    MultiGauge gauge = MultiGauge.builder(name).description(description).register(registry);
    all.add(gauge);
    return gauge;
  }

  /// Blocks for at most two seconds. A coordinator that is too busy keeps its previous values.
  public synchronized void refresh() {
    Coordinator active = status.activeCoordinator();
    if (active == null) {
      all.forEach(gauge -> gauge.register(List.of()));
    } else if (nextRefresh.hasPassed(clock)) {
      try {
        update(active).get(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
      } catch (ExecutionException | TimeoutException e) {
        log.atDebug().setCause(e).log("the coordinator's gauges were not refreshed");
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      nextRefresh = Deadline.after(clock, MIN_INTERVAL);
    }
  }

  private CompletableFuture<?> update(Coordinator active) {
    CallContext context = new CallContext(Deadline.after(clock, TIMEOUT), "metrics");
    set(collections, active.catalogView().collections().size());
    set(loaded, active.catalogView().loads().size());
    set(timestampLead, active.timestampLeadMs() / 1000);
    if (active.lastBackupMs() > 0) {
      set(backupAge, (clock.wallMs() - active.lastBackupMs()) / 1000);
    }
    return CompletableFuture.allOf(
        active
            .dataCoord()
            .storedSizes(context, new ListStoredSizes())
            .thenAccept(found ->
                set(storedBytes, found.sizes().stream().mapToLong(StoredSize::bytes).sum())),
        active
            .catalog()
            .imports(context, new FindImports(/* jobId= */ 0, /* collectionId= */ null))
            .thenAccept(found -> setImports(found.imports())),
        UnfinishedIndex.findAll(active, context)
            .thenAccept(found -> {
              set(
                  unindexedRows,
                  found.stream()
                      .map(UnfinishedIndex::status)
                      .mapToLong(IndexStatus::pendingRows)
                      .sum());
              set(failedIndexes, found.stream().filter(UnfinishedIndex::hasFailed).count());
            }));
  }

  private void setImports(List<ImportStatus> jobs) {
    List<Row<?>> rows = new ArrayList<>();
    for (ImportPhase phase : ImportPhase.values()) {
      long count = jobs.stream().filter(job -> job.phase() == phase).count();
      rows.add(Row.of(Tags.of("import_state", phase.text()), count));
    }
    imports.register(rows, /* overwrite= */ true);
  }

  private static void set(MultiGauge gauge, long value) {
    gauge.register(List.of(Row.of(Tags.empty(), value)), /* overwrite= */ true);
  }
}
