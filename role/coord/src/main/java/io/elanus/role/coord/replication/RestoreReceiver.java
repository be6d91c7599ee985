package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.base.secret.Bcrypt;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.ProtectionConfig;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.ReplicationState.Restore;
import io.elanus.wire.meta.ReplicationState.Restore.Phase;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import io.elanus.wire.service.ReplicationRequest.BeginRestore;
import io.elanus.wire.service.ReplicationRequest.FinishRestore;
import io.elanus.wire.service.ReplicationRequest.RestoreCatalog;
import io.elanus.wire.service.ReplicationRequest.RestoreSegmentAsOf;
import io.elanus.wire.service.ReplicationResponse.RestoreTarget;
import io.elanus.wire.service.TsoService.AllocId;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Restores a backup with the steps of an initial copy (rule S-07). Until it is complete, the
/// cluster's [ReplicationState#restore] makes it reject writes, also after a restart.
///
/// Confined to the replication loop.
record RestoreReceiver(ReplicationDeps deps, CopyReceiver copies, BackupSource backups) {
  private static final int MAX_IDS = 1 << 26;

  CompletableFuture<?> admitProtected(ProtectionConfig protection) {
    if (!protection.allowsUnprotected()) {
      throw DbException.invalid(
          "the backup is protected by logins, but the server requires none; "
              + ProtectionConfig.REMEDY);
    }
    return deps.context().store().put(ProtectionConfig.HAD_LOGINS_KEY, new byte[0]);
  }

  CompletableFuture<?> begin(CallContext context, BeginRestore request) {
    deps.requireVersionToRestore(request.version());
    if (request.idCount() < 0 || request.idCount() > MAX_IDS) {
      throw DbException.outOfRange("id count", request.idCount(), 0, MAX_IDS);
    }
    return copies.enqueue(() ->
        (new Restore(request.ts(), Phase.RECEIVING).equals(deps.state().restore())
                ? Futures.done()
                : start(context, request))
            .thenApply(_ ->
                new RestoreTarget(deps.state().copyId(), deps.pchannels(), deps.queryNodeCount())));
  }

  private CompletableFuture<?> start(CallContext context, BeginRestore request) {
    return deps.tso()
        .advanceIdsToNow()
        .thenCompose(_ -> deps.tso().allocId(context, new AllocId(request.idCount() + 1)))
        .thenCompose(ids ->
            copies.clear(
                enter(ids.first(), new Restore(request.ts(), Phase.CLEARING)),
                enter(ids.first(), new Restore(request.ts(), Phase.RECEIVING)),
                /* discard= */ false));
  }

  /// The message's topology is only for the channels, which are read-only while they have a source.
  private Message.AlterReplicateConfig enter(long id, Restore restore) {
    ReplicateConfig readOnly =
        new ReplicateConfig(
            List.of(new Cluster(deps.clusterId(), new Connection("", ""), deps.pchannels())),
            List.of(new ReplicateConfig.Link(ReplicationState.RESTORE_SOURCE, deps.clusterId())));
    return new Message.AlterReplicateConfig(readOnly, false, /* epoch= */ 0, id, restore);
  }

  CompletableFuture<?> restore(CallContext context, RestoreSegmentAsOf request) {
    SegmentMeta uploaded = request.uploaded();
    String directory = ObjectPaths.asDirectory(ObjectAssembler.validate(uploaded.path()));
    return copies.enqueue(
        request.copyId(),
        () ->
            deps.segments()
                .isRegistered(uploaded.location().collectionId(), request.id())
                .thenCompose(isDone ->
                    isDone ? Futures.done() : rewrite(context, request).thenAccept(_ -> {}))
                .thenCompose(_ -> deps.checkpoint())
                .thenCompose(_ -> deps.loop().blocking(() -> deps.objects().deleteAll(directory))));
  }

  private CompletableFuture<?> rewrite(CallContext context, RestoreSegmentAsOf request) {
    SegmentMeta.Location location = request.uploaded().location();
    CollectionMeta collection = deps.catalog().collection(location.collectionId());
    if (collection == null || !collection.vchannels().contains(location.vchannel())) {
      throw DbException.invalid("the segment belongs to no shard of the restored collections");
    }
    RestoreSegment.Origin origin =
        new RestoreSegment.Origin(collection, request.uploaded(), List.of(), request.ts());
    return deps.dataNode(request.id().value())
        .restoreSegment(
            context, new RestoreSegment(collection, origin, request.id(), location, HybridTs.ZERO))
        .thenCompose(
            written -> deps.segments().register(collection.id(), written.segments(), List.of()));
  }

  CompletableFuture<?> finish(FinishRestore request) {
    long id = request.copyId();
    return deps.loop()
        .blocking(() -> request.users().stream().map(this::withOwnPasswords).toList())
        .thenCompose(
            users -> deps.loop().submit(() -> copies.restore(new RestoreCatalog(id, users))))
        .thenCompose(_ -> deps.loop().submit(() -> copies.enqueue(id, () -> complete(request))));
  }

  private CompletableFuture<?> complete(FinishRestore request) {
    return deps.loop()
        .submit(() -> backups.replaceOrigin(request.predecessorTs()))
        .thenCompose(_ ->
            deps.loop()
                .submit(() ->
                    copies.complete(request.copyId(), request.access(), ReplicateConfig.NONE)));
  }

  private byte[] withOwnPasswords(byte[] encoded) {
    WalMessage message = MessageCodec.decode(encoded);
    if (!(message.body() instanceof Message.AlterAccess access)) {
      return encoded;
    }
    List<UserMeta> users = access.users().stream().map(this::withOwnPassword).toList();
    return MessageCodec.encode(
        new WalMessage(
            message.header(),
            new Message.AlterAccess(
                users, access.droppedUsers(), access.roles(), access.grants(), access.groups())));
  }

  /// The password in a backup may be the default or may have been revoked since, so it replaces
  /// only the default. Blocks.
  private UserMeta withOwnPassword(UserMeta restored) {
    UserMeta own = deps.catalog().rbac().current().users().get(restored.name());
    return own == null
            || (own.name().equals(UserMeta.ROOT)
                && Bcrypt.matches(UserMeta.DEFAULT_ROOT_PASSWORD, own.passwordHash()))
        ? restored
        : new UserMeta(own.name(), own.passwordHash(), restored.description(), restored.roles());
  }
}
