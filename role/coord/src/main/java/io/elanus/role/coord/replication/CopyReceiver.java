package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.role.coord.broadcast.BroadcastHandle;
import io.elanus.role.coord.broadcast.BroadcastResult;
import io.elanus.role.coord.datacoord.SegmentTransfer;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest.BeginCopy;
import io.elanus.wire.service.ReplicationRequest.FinishCopy;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationRequest.RestoreCatalog;
import io.elanus.wire.service.ReplicationRequest.RestoreSegments;
import io.elanus.wire.service.ReplicationResponse.Uploaded;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Installs an initial copy on a secondary. The catalog is built with local broadcasts that carry
/// the primary's ids, so every role learns of it in the usual way. The copy's id is part of the
/// [ReplicationState], which fences the requests of an earlier copy.
///
/// Requests run one at a time, and to their end even if the caller has given up.
///
/// Confined to the replication loop.
final class CopyReceiver {
  private static final Logger log = LoggerFactory.getLogger(CopyReceiver.class);
  private static final int MAX_QUEUED = 16;
  private static final CallContext CONTEXT = CallContext.background("initial copy");

  private final ReplicationDeps deps;
  private final ResyncBackup backup;
  private final AtomicInteger queued = new AtomicInteger();
  private CompletableFuture<?> last = Futures.done();

  CopyReceiver(ReplicationDeps deps, ResyncBackup backup) {
    this.deps = deps;
    this.backup = backup;
  }

  CompletableFuture<?> enqueue(Supplier<CompletableFuture<?>> request) {
    if (queued.get() >= MAX_QUEUED) {
      throw DbException.withMessageSuffix(
          ErrorCode.TOO_MANY_REQUESTS, "an earlier step of the initial copy is still running");
    }
    queued.incrementAndGet();
    last =
        last.handle((_, _) -> true)
            .thenCompose(_ -> request.get())
            .whenComplete((_, _) -> queued.decrementAndGet());
    return last;
  }

  /// Queues a step of the copy `id`, which fails if that copy has ended by then.
  CompletableFuture<?> enqueue(long id, Supplier<CompletableFuture<?>> step) {
    return enqueue(() -> {
      requireCopy(id);
      return step.get();
    });
  }

  CompletableFuture<?> put(PutObject part) {
    return deps.loop()
        .blocking(() -> {
          ObjectAssembler.put(deps.objects(), part);
          return true;
        });
  }

  /// Queued, so that a delayed request cannot delete a file after a later one found it intact.
  CompletableFuture<?> verify(String path) {
    Supplier<Uploaded> verification =
        () -> new Uploaded(ObjectAssembler.verifyOrDelete(deps.objects(), deps.verifier(), path));
    return enqueue(() -> deps.loop().blocking(verification));
  }

  /// Fences the cluster, backs up and drops its data, and only then records the copy's id. A
  /// repeated request thus either completes the removal or finds the id, and never drops what the
  /// copy has installed.
  CompletableFuture<?> begin(BeginCopy request) {
    ReplicateConfig topology = request.topology();
    deps.rules().check(ReplicateConfig.NONE, topology);
    String source = topology.sourceOf(deps.clusterId());
    if (source == null || request.copyId() <= 1) {
      throw DbException.invalid("the topology does not make " + deps.clusterId() + " a secondary");
    }
    long id = request.copyId();
    return enqueue(() -> {
      ReplicationState state = deps.state();
      long current = source.equals(state.source()) ? Math.max(state.copyId(), state.epoch()) : 0;
      if (current > id) {
        throw superseded(id);
      }
      if (current == id) {
        return Futures.done();
      }
      boolean replacesData = request.discard() && state.copyId() == 0 && !deps.contents().isEmpty();
      return (replacesData ? backup.request() : Futures.done())
          .thenCompose(_ -> deps.tso().advanceIdsToNow())
          .thenCompose(_ ->
              clear(
                  new Message.AlterReplicateConfig(topology, false, /* epoch= */ 0, id - 1),
                  new Message.AlterReplicateConfig(topology, false, /* epoch= */ 0, id),
                  request.discard()));
    });
  }

  /// Makes the cluster read-only with `fence`, drops its data, and then broadcasts `ready`.
  ///
  /// @param discard whether the cluster may have data other than an incomplete copy
  CompletableFuture<?> clear(
      Message.AlterReplicateConfig fence, Message.AlterReplicateConfig ready, boolean discard) {
    return fence(fence, discard)
        .thenCompose(_ -> backup.write(() -> broadcast(new Message.SyncPoint(ready.copyId()))))
        .thenCompose(_ ->
            dropAll(
                CatalogImage.of(deps.catalog(), /* withRetained= */ true).definitions().values()))
        .thenCompose(_ -> deps.imports().forgetAll())
        // The flushers acknowledge this message, after which they have processed the drops.
        .thenCompose(_ -> broadcast(ready));
  }

  private CompletableFuture<?> fence(Message.AlterReplicateConfig fence, boolean discard) {
    List<ResourceKey> keys = List.of(ResourceKey.exclusiveCluster());
    return (deps.state().isPrimary()
            ? deps.broadcaster().withResourceKeys(CONTEXT, keys)
            : deps.broadcaster().withSecondaryResourceKeys(CONTEXT, keys))
        .thenCompose(handle -> {
          try (handle) {
            if (!discard) {
              TargetChecks.require(
                  TargetChecks.copyObstacle(
                      fence.after(), deps.clusterId(), deps.state(), deps.contents()));
            }
            log.atInfo()
                .addKeyValue("source", fence.after().primary())
                .addKeyValue("discarded", deps.contents())
                .log(fence.restore() == null ? "beginning an initial copy" : "beginning a restore");
            return handle.broadcast(deps.router().route(fence, List.of()));
          }
        });
  }

  private CompletableFuture<Void> dropAll(Collection<Message.Broadcast> created) {
    return Futures.forEach(
        List.copyOf(created).reversed(),
        each -> {
          Message.Broadcast drop = CatalogImage.inverseOf(each);
          return drop == null
              ? Futures.done()
              : lock(drop)
                  .thenCompose(
                      handle -> handle.broadcast(deps.router().route(drop, shardsOf(each))));
        });
  }

  private List<VChannel> shardsOf(Message.Broadcast message) {
    CollectionMeta collection =
        switch (message) {
          case Message.CreateCollection create -> create.collection();
          case Message.DropCollection drop -> deps.catalog().storedCollection(drop.collectionId());
          default -> null;
        };
    return collection == null ? List.of() : collection.vchannels();
  }

  CompletableFuture<?> restore(RestoreCatalog request) {
    List<Message.Broadcast> messages = request.messages().stream().map(this::decode).toList();
    return enqueue(() -> {
      requireCopy(request.copyId());
      return Futures.forEach(
          messages,
          message ->
              message instanceof Message.CreateCollection create
                  ? create(create)
                  : broadcast(message));
    });
  }

  private Message.Broadcast decode(byte[] encoded) {
    Message body = MessageCodec.decode(encoded).body();
    boolean isValid =
        switch (body) {
          case Message.CreateCollection(var collection, var restore) ->
              restore == null
                  && collection.shards() > 0
                  && collection.vchannels().stream()
                      .allMatch(each -> deps.pchannels().contains(each.pchannel()));
          case Message.AddFileResource _,
              Message.AlterResourceGroups _,
              Message.CreateDatabase _,
              Message.CreateIndex _,
              Message.CreateSnapshot _,
              Message.AlterAlias _,
              Message.AlterAccess _,
              Message.AlterLoadConfig _ ->
              true;
          case Message.AlterPrincipalTags _ -> true;
          case Message.DropCollection drop -> drop.retains();
          default -> false;
        };
    if (!isValid) {
      throw DbException.invalid(
          "this " + body.type() + " message cannot be part of an initial copy");
    }
    return (Message.Broadcast) body;
  }

  private CompletableFuture<?> create(Message.CreateCollection create) {
    // The lock waits for the same broadcast of an earlier coordinator.
    return lock(create).thenCompose(handle -> createAndUnlock(create, handle));
  }

  private CompletableFuture<?> createAndUnlock(
      Message.CreateCollection create, BroadcastHandle handle) {
    CollectionId id = create.collection().id();
    CompletableFuture<?> created =
        deps.catalog().storedCollection(id) != null
            ? Futures.done()
            : deps.segments()
                .reclaim(id)
                .thenCompose(_ -> handle.broadcast(deps.router().route(create, shardsOf(create))));
    return created
        .whenComplete((_, _) -> handle.close())
        .thenCompose(_ -> deps.segments().beginHistory(id));
  }

  CompletableFuture<?> restore(RestoreSegments request) {
    return enqueue(() -> {
      requireCopy(request.copyId());
      CollectionMeta collection = deps.catalog().storedCollection(request.collection());
      if (collection == null
          || request.segments().size() + request.deltas().size() > SegmentTransfer.MAX_RECORDS
          || !request.segments().stream()
              .allMatch(each -> collection.vchannels().contains(each.location().vchannel()))
          || !request.deltas().stream()
              .allMatch(each -> collection.vchannels().contains(each.vchannel()))) {
        throw DbException.invalid(
            "expected at most "
                + SegmentTransfer.MAX_RECORDS
                + " files of the copied collection "
                + request.collection());
      }
      return deps.segments().register(collection.id(), request.segments(), request.deltas());
    });
  }

  CompletableFuture<?> finish(FinishCopy request) {
    long id = request.copyId();
    deps.rules().check(ReplicateConfig.NONE, request.topology());
    return enqueue(() -> {
      if (id != 0 && deps.state().epoch() == id) {
        return backup.delete();
      }
      requireCopy(id);
      if (!Objects.equals(deps.state().source(), request.topology().sourceOf(deps.clusterId()))) {
        throw superseded(id);
      }
      return complete(id, request.access(), request.topology()).thenCompose(_ -> backup.delete());
    });
  }

  /// Drops the users, roles, grants and privilege groups other than `access`, and applies
  /// `topology`.
  CompletableFuture<?> complete(long id, List<String> access, ReplicateConfig topology) {
    Map<String, Message.Broadcast> surplus =
        new LinkedHashMap<>(CatalogImage.of(deps.catalog(), /* withRetained= */ false).access());
    access.forEach(surplus::remove);
    return dropAll(surplus.values())
        .thenCompose(
            _ -> broadcast(new Message.AlterReplicateConfig(topology, false, /* epoch= */ id, id)))
        .thenRun(deps.segments()::checkCompactions)
        .thenRun(() ->
            log.atInfo().addKeyValue("contents", deps.contents()).log("initial copy finished"));
  }

  private void requireCopy(long id) {
    if (id == 0 || deps.state().copyId() != id) {
      throw superseded(id);
    }
  }

  private DbException superseded(long id) {
    return DbException.invalid(
        "cluster " + deps.clusterId() + " is not receiving the initial copy " + id);
  }

  private CompletableFuture<BroadcastResult> broadcast(Message.Broadcast message) {
    return lock(message)
        .thenCompose(handle -> handle.broadcast(deps.router().route(message, shardsOf(message))));
  }

  /// Only one request runs at a time, so the keys need no names.
  private CompletableFuture<BroadcastHandle> lock(Message.Broadcast message) {
    return deps.broadcaster()
        .withSecondaryResourceKeys(CONTEXT, message.type().lockPatterns().getFirst().of("", ""));
  }
}
