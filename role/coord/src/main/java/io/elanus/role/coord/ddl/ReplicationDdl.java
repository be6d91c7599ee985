package io.elanus.role.coord.ddl;

import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest.AlterReplication;
import java.util.concurrent.CompletableFuture;

/// Changes the replication topology, including force promotion. See docs/internals/replication.md.
///
/// A *force promotion* makes a secondary cluster primary on its own. It first advances the id
/// allocator past the ids that the former primary may have used.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class ReplicationDdl {
  private final Catalog catalog;
  private final DdlRunner runner;
  private final ReplicationRules rules;
  private final Tso tso;

  ReplicationDdl(Catalog catalog, DdlRunner runner, ReplicationRules rules, Tso tso) {
    this.catalog = catalog;
    this.runner = runner;
    this.rules = rules;
    this.tso = tso;
  }

  /// Applies a topology. One that is already in effect succeeds even on a secondary, so a client
  /// can send the same request to all clusters and retry it.
  CompletableFuture<DdlResponse> alter(CallContext context, AlterReplication request) {
    CompletableFuture<DdlResponse> response =
        request.forcePromote()
            ? tso.advanceIdsToNow().thenCompose(_ -> run(context, request))
            : run(context, request);
    return response.exceptionallyCompose(failure ->
        isAlreadyApplied(request)
            ? runner.noOpResponse(context)
            : CompletableFuture.failedFuture(failure));
  }

  private CompletableFuture<DdlResponse> run(CallContext context, AlterReplication request) {
    return runner.run(
        context,
        request,
        DdlLocks.CLUSTER,
        DdlIdempotency.inCluster(MessageType.ALTER_REPLICATE_CONFIG),
        () -> check(request));
  }

  private boolean isAlreadyApplied(AlterReplication request) {
    ReplicateConfig current = catalog.replication();
    return request.forcePromote()
        ? current.links().isEmpty() && current.cluster(rules.localClusterId()) != null
        : current.equals(request.config());
  }

  private DdlPlan check(AlterReplication request) {
    ReplicateConfig before = catalog.replication();
    if (request.forcePromote()) {
      ReplicateConfig promoted = rules.promote(before, request.config());
      return DdlPlan.change(
          runner.route(new Message.AlterReplicateConfig(promoted, /* forcePromote= */ true)));
    }
    if (before.equals(request.config())) {
      return DdlPlan.NO_OP;
    }
    rules.check(before, request.config());
    return DdlPlan.change(
        runner.route(
            new Message.AlterReplicateConfig(request.config(), /* forcePromote= */ false)));
  }
}
