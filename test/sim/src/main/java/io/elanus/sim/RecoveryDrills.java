package io.elanus.sim;

import static io.elanus.sim.SimClient.DATABASE;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// The work of an operator who undoes drops, repairs damage, changes a collection in service or
/// upgrades a cluster. Each step runs the simulation, with its other clients and its faults, until
/// the step has succeeded.
///
/// Confined to the simulation thread.
final class RecoveryDrills {
  private static final String NAME = "drill";
  private static final Duration STEP_TIMEOUT = Duration.ofMinutes(2);

  /// A value that no other bytes of a segment spell.
  private static final long MARKER = 0x5EED_CAFE_F00D_1234L;

  /// Ends a drill after a violation.
  private static final class Abort extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private final SimScheduler scheduler;
  private final Deployment deployment;
  private final Violations violations;
  private final SimClient client;
  private final Map<Long, Long> rows = new TreeMap<>();
  private final TextRows texts;
  private int requests;

  RecoveryDrills(
      SimScheduler scheduler, Deployment deployment, Violations violations, SimClient client) {
    this.scheduler = scheduler;
    this.deployment = deployment;
    this.violations = violations;
    this.client = client;
    this.texts = new TextRows(client);
  }

  /// Runs the drill of `scenario`, if it has one, and returns false after a violation.
  boolean run(Scenario scenario, long untilNanos) {
    try {
      switch (scenario) {
        case RANDOM_FAULTS -> {
          if (scheduler.steps() % 3 == 0) {
            backfill();
          } else {
            undrop(untilNanos);
          }
        }
        case UNDROP -> undrop(untilNanos);
        case INDEX_REPLACEMENT -> replaceIndex();
        case BACKFILL -> backfill();
        case QUARANTINE -> quarantine();
        case UPGRADE -> upgrade((SimCluster) deployment);
        default -> {}
      }
      return true;
    } catch (Abort e) {
      return false;
    }
  }

  private void undrop(long untilNanos) {
    create();
    CollectionId id =
        await(
                "a lookup",
                () ->
                    client
                        .proxy()
                        .describeCollection(
                            client.context(), FindCollection.byName(DATABASE, NAME)))
            .meta()
            .id();
    do {
      write(rows.size() + 1, requests);
      ddl(new DdlRequest.DropCollection(DATABASE, NAME));
      CatalogService.CollectionList listed =
          await("a listing", () -> client.proxy().listCollections(client.context(), DATABASE));
      check(
          listed.collections().stream().noneMatch(each -> each.meta().id().equals(id)),
          "a dropped collection is listed");
      pause();
      ddl(new DdlRequest.UndropCollection(id, "", ""));
      loadAndCheck("after an undrop");
    } while (scheduler.nowNanos() < untilNanos);
  }

  private void quarantine() {
    create();
    for (long value : List.of(MARKER, 2L, 3L)) {
      write(rows.size() + 1, value);
      await("a flush", () -> client.proxy().flushAndWait(client.context(), DATABASE, NAME));
    }
    loadAndCheck("before the damage");
    deployment.objects().corruptValue(MARKER);
    DataCoordService.ScrubStatus status = scrub(/* start= */ true);
    while (status.running()) {
      pause();
      status = scrub(/* start= */ false);
    }
    check(status.damagedCount() == 1, "the scrub found " + status.damaged());
    Map<Long, Long> read = await("a read", () -> client.read(NAME).exceptionally(_ -> rows));
    check(read.equals(rows), "a segment that failed verification returned " + read);

    String path = status.damaged().getFirst().path();
    await(
        "the repair",
        () -> client.proxy().read(client.context(), DataCoordService.repairFile(path)));
    rows.values().remove(MARKER);
    loadAndCheck("after the repair");
  }

  private DataCoordService.ScrubStatus scrub(boolean start) {
    return await(
        "the scrub",
        () -> client.proxy().read(client.context(), DataCoordService.pollScrub(start)));
  }

  private void upgrade(SimCluster cluster) {
    Supplier<CompletableFuture<CatalogService.VersionStatus>> raise =
        () ->
            client.proxy().read(client.context(), CatalogService.clusterVersion(/* raise= */ true));
    for (String host : cluster.hosts()) {
      // A coordinator that has not been upgraded knows no higher version, and so succeeds.
      check(
          await(
              "a premature raise",
              () ->
                  raise
                      .get()
                      .handle((status, failure) ->
                          failure != null || status.version() == ClusterVersion.LATEST)),
          "the version was raised before the upgrade of " + host);
      CompletableFuture<?> upgraded = cluster.upgrade(host);
      await("the upgrade of " + host, () -> upgraded.thenApply(_ -> true));
    }
    check(
        await("the raise", raise).version() == ClusterVersion.TESTING,
        "the version was not raised");
    undrop(/* untilNanos= */ 0);
  }

  private void replaceIndex() {
    createTexts();
    deployment.objects().setFull(true);
    ddl(TextRows.index("v", "HNSW"));
    checkIndexStaysFlat("although its replacement cannot be stored");
    ddl(TextRows.index("v", "FLAT"));
    deployment.objects().setFull(false);
    checkIndexStaysFlat("although its replacement was cancelled");
    ddl(TextRows.index("v", "HNSW"));
    await(
        "the replacement",
        () ->
            texts
                .indexType()
                .thenAccept(type -> {
                  if (!type.equals("HNSW")) {
                    throw DbException.of(ErrorCode.SERVICE_NOT_READY);
                  }
                }));
    checkSearch("v");
  }

  private void checkIndexStaysFlat(String although) {
    for (int i = 0; i < 8; i++) {
      pause();
      check(
          await("a description", texts::indexType).equals("FLAT"),
          "an index was replaced " + although);
      checkSearch("v");
    }
  }

  private void backfill() {
    createTexts();
    for (DdlRequest step : TextRows.addEmbeddings()) {
      await("a write", () -> texts.add(2));
      ddl(step);
      checkSearch("v");
    }
    checkSearch(TextRows.EMBEDDING);
  }

  private void createTexts() {
    TextRows.create().forEach(this::ddl);
    await("a write", () -> texts.add(12));
    await("a flush", () -> client.proxy().flushAndWait(client.context(), DATABASE, TextRows.NAME));
  }

  private void checkSearch(String field) {
    String mismatch = await("a search of " + field, () -> texts.searchAll(field));
    check(mismatch.isEmpty(), mismatch);
  }

  private void create() {
    ddl(DdlHistory.createRequest(NAME));
    ddl(
        new DdlRequest.CreateIndex(
            DATABASE, NAME, "v", "", Map.of("index_type", "FLAT", "metric_type", "L2"), Map.of()));
  }

  private void write(long key, long value) {
    await("a write", () -> client.upsert(NAME, key, value));
    rows.put(key, value);
  }

  private void loadAndCheck(String when) {
    ddl(new DdlRequest.Load(DATABASE, NAME, List.of(), /* replicas= */ 1, List.of()));
    Map<Long, Long> read = await("the read " + when, () -> client.read(NAME));
    check(read.equals(rows), "read " + read + " instead of " + rows + " " + when);
  }

  private void ddl(DdlRequest request) {
    String key = NAME + "/" + ++requests;
    await(request.toString(), () -> client.proxy().ddl(client.context(key), request));
  }

  private void check(boolean condition, String violation) {
    if (!condition) {
      violations.report(Checker.RECOVERY, violation);
      throw new Abort();
    }
  }

  private void pause() {
    scheduler.run(Duration.ofSeconds(1), client.backOff()::isDone);
  }

  private <T> T await(String goal, Supplier<CompletableFuture<T>> step) {
    long untilNanos = scheduler.nowNanos() + STEP_TIMEOUT.toNanos();
    while (violations.isEmpty()) {
      CompletableFuture<T> attempt = step.get();
      scheduler.run(Duration.ofSeconds(10), attempt::isDone);
      if (attempt.isDone() && !attempt.isCompletedExceptionally()) {
        return attempt.join();
      }
      if (scheduler.nowNanos() > untilNanos) {
        violations.report(
            Checker.LIVENESS,
            goal
                + " did not succeed: "
                + (attempt.isDone() ? attempt.exceptionNow() : "no response"));
        break;
      }
      pause();
    }
    throw new Abort();
  }
}
