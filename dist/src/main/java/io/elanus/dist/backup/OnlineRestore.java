package io.elanus.dist.backup;

import io.elanus.base.column.ContentSummary;
import io.elanus.base.error.DbException;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.cli.ServerModels;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.replication.ReplicationAdmin;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.role.coord.replication.ChannelMapping;
import io.elanus.role.coord.replication.FileCopy;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.BackupManifest;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.BeginRestore;
import io.elanus.wire.service.ReplicationRequest.FinishRestore;
import io.elanus.wire.service.ReplicationRequest.Heartbeat;
import io.elanus.wire.service.ReplicationRequest.RestoreCatalog;
import io.elanus.wire.service.ReplicationRequest.RestoreSegmentAsOf;
import io.elanus.wire.service.ReplicationRequest.RestoreSegments;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.RestoreTarget;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Sends a backup to an empty server or cluster, as a primary sends an initial copy. Every step is
/// idempotent and the ids of the files follow from the restore's, so a repeated run skips what has
/// been uploaded.
///
/// Not thread-safe. Methods block, and throw [CommandException] or [DbException].
public final class OnlineRestore {

  private final ApiClient client;
  private final ObjectStore store;
  private final BackupManifest manifest;

  private final RestoreTarget target;
  private final ChannelMapping mapping;
  private final Uploader uploader;
  private long nextId;

  private OnlineRestore(
      ApiClient client, ObjectStore store, BackupManifest manifest, Progress progress) {
    this.client = client;
    this.store = store;
    this.manifest = manifest;

    int idCount = 2 * manifest.segments().size() + manifest.deltas().size();
    this.target =
        call(new BeginRestore(manifest.ts(), manifest.version(), idCount), RestoreTarget.class);
    List<PChannel> channels = target.pchannels();
    this.mapping =
        new ChannelMapping(
            manifest.pchannels(),
            IntStream.range(0, manifest.pchannels().size())
                .mapToObj(i -> channels.get(i % channels.size()))
                .toList());
    this.uploader = new Uploader(client, target.copyId(), BackupLayout.filesOf(manifest), progress);
    this.nextId = target.copyId() + 1;
  }

  /// Restores the backup `name`. The server is not changed unless the backup is intact.
  public static void run(
      ApiClient client, BackupRepository repository, String name, Terminal terminal) {
    repository.verify(name, terminal);
    BackupManifest manifest = repository.read(name);
    HybridTs predecessorTs = repository.history().latestSince(name);
    // Only reported: a backup must not cause downloads, and must be restorable without a network.
    new ServerModels(client, terminal, /* isDryRun= */ true)
        .reportMissing(
            BackupLayout.decode(manifest.definitions()).stream()
                .flatMap(each ->
                    each instanceof Message.CreateCollection create
                        ? Stream.of(create.collection().schema())
                        : Stream.empty()));
    try (Progress progress = new Progress(terminal, "restoring", "MB")) {
      OnlineRestore restore = new OnlineRestore(client, repository.store(), manifest, progress);
      String advice =
          "The server rejects writes until the restore is complete; run the command again to resume it";
      try {
        FinishRestore finish = restore.restoreAll(terminal, predecessorTs);
        advice =
            "The restore is complete if the server accepts writes; otherwise run the command again, if necessary with the credentials in the backup";
        restore.send(finish);
      } catch (CommandException | DbException e) {
        throw new CommandException(e.getMessage() + ". " + advice, e);
      }
    }
  }

  /// Sends everything but the last request, which it returns.
  private FinishRestore restoreAll(Terminal terminal, @Nullable HybridTs predecessorTs) {
    // Rows keep their timestamps and keys, so those of the server must be later.
    send(new Heartbeat(target.copyId(), manifest.ts(), /* advanceIds= */ true));
    boolean keepsPlacement = target.queryNodes() >= manifest.queryNodes();
    if (!keepsPlacement) {
      terminal.note(
          "elanus: the server has fewer QueryNodes than the source, so resource groups are omitted and collections are loaded with one replica");
    }
    for (Message definition : BackupLayout.decode(manifest.definitions())) {
      List<FileCopy> from = BackupLayout.filesOf(definition);
      List<FileCopy> to = BackupLayout.filesOf(mapping.map(definition));
      IntStream.range(0, from.size())
          .forEach(i -> uploader.upload(store, from.get(i), to.get(i).to()));
      if (keepsPlacement || !(definition instanceof Message.AlterResourceGroups)) {
        restore(definition);
      }
    }
    manifest.deltas().forEach(this::restore);
    manifest.segments().forEach(this::restore);
    for (Message message : BackupLayout.decode(manifest.loads())) {
      restore(
          !keepsPlacement && message instanceof Message.AlterLoadConfig(var load)
              ? new Message.AlterLoadConfig(
                  load.withGroups(List.of(ResourceGroupMeta.DEFAULT.name())))
              : message);
    }
    List<byte[]> users = new ArrayList<>();
    for (Message message : BackupLayout.decode(manifest.access().values())) {
      if (message instanceof Message.AlterAccess access && !access.users().isEmpty()) {
        users.add(encode(message));
      } else {
        restore(message);
      }
    }
    return new FinishRestore(
        target.copyId(), users, List.copyOf(manifest.access().keySet()), predecessorTs);
  }

  private byte[] encode(Message message) {
    return MessageCodec.encode(
        WalMessage.of(target.pchannels().getFirst().controlChannel(), mapping.map(message)));
  }

  private void restore(Message message) {
    send(new RestoreCatalog(target.copyId(), List.of(encode(message))));
  }

  private void restore(DeltaLogMeta delta) {
    FileCopy file = FileCopy.of(delta);
    DeltaLogMeta copy = mapping.map(delta, nextId++);
    ObjectStore from = store;
    if (delta.maxTs().isAfter(manifest.ts())) {
      String path = BackupLayout.pathOf(file);
      from = new MemoryObjectStore();
      ContentSummary written = DeltaLog.read(store, path).upTo(manifest.ts()).write(from, path);
      copy =
          new DeltaLogMeta(
              copy.id(),
              copy.collectionId(),
              copy.vchannel(),
              copy.path(),
              written.entries(),
              written.minTs(),
              written.maxTs());
    }
    uploader.upload(from, file, copy.path());
    send(new RestoreSegments(target.copyId(), copy.collectionId(), List.of(), List.of(copy)));
  }

  private void restore(SegmentMeta segment) {
    SegmentMeta copy = mapping.map(segment, new SegmentId(nextId++));
    uploader.upload(store, FileCopy.of(segment), copy.path());
    send(
        segment.stats().maxTs().isAfter(manifest.ts())
            ? new RestoreSegmentAsOf(target.copyId(), copy, new SegmentId(nextId++), manifest.ts())
            : new RestoreSegments(
                target.copyId(), copy.location().collectionId(), List.of(copy), List.of()));
  }

  private void send(ReplicationRequest request) {
    call(request, ReplicationResponse.class);
  }

  private <R> R call(ReplicationRequest request, Class<R> type) {
    return ReplicationAdmin.call(client, Uploader.TIMEOUT, request, type);
  }
}
