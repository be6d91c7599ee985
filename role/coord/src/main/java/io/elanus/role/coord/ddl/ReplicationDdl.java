package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.replication.Replicator;
import io.elanus.role.coord.replication.TopologyChecks;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest.AlterReplication;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Changes the replication topology, including force promotion. See docs/internals/replication.md.
///
/// A *force promotion* makes a secondary cluster primary on its own. It first advances the id
/// allocator past the ids that the former primary may have used.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class ReplicationDdl {
  private static final Logger log = LoggerFactory.getLogger(ReplicationDdl.class);

  private final Catalog catalog;
  private final DdlRunner runner;
  private final TopologyChecks checks;
  private final Tso tso;

  ReplicationDdl(Catalog catalog, DdlRunner runner, Replicator replicator, Tso tso) {
    this.catalog = catalog;
    this.runner = runner;
    this.checks = replicator.checks();
    this.tso = tso;
  }

  /// Applies a topology. One that is already in effect succeeds on any cluster, and a secondary
  /// waits for it to arrive, so a client can send the same request to all clusters and retry it.
  CompletableFuture<DdlResponse> alter(CallContext context, AlterReplication request) {
    CompletableFuture<DdlResponse> response;
    if (request.forcePromote()) {
      response = promote(context, request);
    } else if (checks.isApplied(request.config(), /* forcePromote= */ false)) {
      response = runner.noOpResponse(context);
    } else if (catalog.replicationState().isPrimary()) {
      response = change(context, request);
    } else {
      response =
          checks
              .awaitArrival(context, request.config())
              .thenCompose(_ -> runner.noOpResponse(context));
    }
    return response.exceptionallyCompose(failure ->
        checks.isApplied(request.config(), request.forcePromote())
            ? runner.noOpResponse(context)
            : CompletableFuture.failedFuture(failure));
  }

  private CompletableFuture<DdlResponse> promote(CallContext context, AlterReplication request) {
    return tso.advanceIdsToNow()
        .thenCompose(_ ->
            runner.run(context, request, _ -> DdlPlan.change(checks.promotion(request.config()))))
        .thenApply(response -> {
          log.atWarn()
              .addKeyValue("formerPrimary", catalog.replicationState().promotedFrom())
              .log("force promoted; writes that the former primary had not replicated are lost");
          return response;
        });
  }

  private CompletableFuture<DdlResponse> change(CallContext context, AlterReplication request) {
    ReplicateConfig before = catalog.replication();
    if (request.expected() != null && !request.expected().isEquivalent(before.withoutTokens())) {
      return CompletableFuture.failedFuture(changedConcurrently());
    }
    ReplicateConfig after = request.config().withTokensOf(before);
    CompletableFuture<DdlResponse> changed =
        checks
            .prepare(context, after)
            .thenCompose(
                _ -> tso.allocTimestamp(context, new AllocTimestamp(1, /* tickFor= */ null)))
            .thenCompose(
                now -> runner.run(context, request, _ -> checkChange(before, after, now.first())));
    return changed.thenCompose(_ -> checks.awaitLinks(context)).thenCompose(_ -> changed);
  }

  private DdlPlan checkChange(ReplicateConfig before, ReplicateConfig after, HybridTs now) {
    if (!catalog.replication().equals(before)) {
      throw changedConcurrently();
    }
    return DdlPlan.change(checks.change(after, now));
  }

  private static DbException changedConcurrently() {
    return DbException.invalid("the topology was changed concurrently; check it and try again");
  }
}
