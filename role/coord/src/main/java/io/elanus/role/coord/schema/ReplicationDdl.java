package io.elanus.role.coord.schema;

import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.message.KeyShape;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlReply;
import io.elanus.wire.service.DdlRequest.AlterReplication;
import java.util.concurrent.CompletableFuture;

/// Changes which clusters copy whose log; see docs/internals/replication.md.
///
/// Thread-safe: checks run on the broadcaster's loop.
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

  /// What is in force already is a success on every cluster, so that a change can be sent to all
  /// clusters, and be repeated.
  CompletableFuture<DdlReply> alter(CallContext context, AlterReplication request) {
    CompletableFuture<DdlReply> reply =
        request.forcePromote()
            ? tso.skipIds().thenCompose(_ -> run(context, request))
            : run(context, request);
    return reply.exceptionallyCompose(failure ->
        isInForce(request) ? runner.unchanged(context) : CompletableFuture.failedFuture(failure));
  }

  private CompletableFuture<DdlReply> run(CallContext context, AlterReplication request) {
    return runner.run(context, request, () -> KeyShape.CLUSTER.of("", ""), () -> check(request));
  }

  private boolean isInForce(AlterReplication request) {
    ReplicateConfig now = catalog.replication();
    return request.forcePromote()
        ? now.links().isEmpty() && now.cluster(rules.self()) != null
        : now.equals(request.config());
  }

  private Plan check(AlterReplication request) {
    ReplicateConfig before = catalog.replication();
    if (request.forcePromote()) {
      ReplicateConfig alone = rules.alone(before, request.config());
      return Plan.change(runner.address(new Message.AlterReplicateConfig(alone, true)));
    }
    if (before.equals(request.config())) {
      return Plan.NOTHING;
    }
    rules.check(before, request.config());
    return Plan.change(runner.address(new Message.AlterReplicateConfig(request.config(), false)));
  }
}
