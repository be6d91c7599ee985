package io.elanus.role.coord.replication;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.BackupManifest;
import io.elanus.wire.service.BackupManifest.Origin;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest.BroadcastSyncPoint;
import io.elanus.wire.service.ReplicationRequest.ListBackup;
import io.elanus.wire.service.ReplicationRequest.ReadBackup;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import io.elanus.wire.service.ReplicationResponse.BackupObjects;
import io.elanus.wire.service.ReplicationResponse.BackupPart;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Serves the state at a sync point to `elanus backup` (rule S-07). A backup exists only in memory,
/// and keeps its files from garbage collection until it ends or its client falls silent.
///
/// Confined to the replication loop.
final class BackupSource {
  static final Duration IDLE_TIMEOUT = Duration.ofMinutes(10);
  private static final int MAX_BACKUPS = 4;
  private static final int PART_BYTES = 2 << 20;
  private static final String LAST_BACKUP_KEY = "coord/last-backup";
  private static final String ORIGIN_KEY = "coord/backup-origin";

  private final ReplicationDeps deps;
  private final SyncPoints syncPoints;

  /// The most recently used backup is the last.
  private final SequencedMap<Long, Backup> backups = new LinkedHashMap<>();

  /// The Unix time at which the last backup was completed, or 0. Any thread may read it.
  volatile long completedMs;

  /// Completes when the latest change of the stored origin has succeeded or failed.
  private CompletableFuture<?> originStored = Futures.done();

  /// Chosen at random for the first backup of this coordinator.
  private @Nullable Long term;

  private static final class Backup {
    final SyncPoints.Expectation point;
    byte[] manifest = new byte[0];
    Timers.Cancellable expiry = () -> {};

    Backup(SyncPoints.Expectation point) {
      this.point = point;
    }
  }

  BackupSource(ReplicationDeps deps, SyncPoints syncPoints) {
    this.deps = deps;
    this.syncPoints = syncPoints;
  }

  CompletableFuture<Void> load() {
    return deps.context()
        .store()
        .get(LAST_BACKUP_KEY)
        .thenAccept(found ->
            found.ifPresent(entry ->
                completedMs = Long.parseLong(new String(entry.value(), StandardCharsets.UTF_8))));
  }

  CompletableFuture<AllocatedIds> begin(CallContext context) {
    if (deps.state().copyId() != 0) {
      throw DbException.invalid(
          "cannot back up a cluster whose restore or initial copy is incomplete");
    }
    CompletableFuture<Origin> own = nextOrigin();
    return deps.call(context, _ -> own.thenCompose(_ -> deps.timestamp(1)))
        .thenCompose(now -> begin(context, now, own.resultNow()));
  }

  /// The origin is chosen as late as possible, so that servers which start from copies of one
  /// prepared data directory get different ones.
  private CompletableFuture<Origin> nextOrigin() {
    long own = Objects.requireNonNullElseGet(term, this::randomId);
    term = own;
    return updateOrigin(stored ->
        stored.orElseGet(() -> new Origin(randomId(), /* predecessorTs= */ null)).next(own));
  }

  /// Gives the cluster a new origin, because a restore has replaced its data.
  CompletableFuture<?> replaceOrigin(@Nullable HybridTs predecessorTs) {
    return updateOrigin(_ -> new Origin(randomId(), predecessorTs));
  }

  private long randomId() {
    return deps.context().deps().runtime().rng().nextLong();
  }

  /// Changes run one at a time, so that the count of backups never goes back.
  private CompletableFuture<Origin> updateOrigin(Function<Optional<Origin>, Origin> change) {
    FencedStore store = deps.context().store();
    CompletableFuture<Origin> updated =
        originStored
            .thenCompose(_ -> deps.loop().onLoop(store.get(ORIGIN_KEY)))
            .thenApply(
                found -> change.apply(found.map(it -> WireJson.read(it.value(), Origin.class))))
            .thenCompose(next -> store.put(ORIGIN_KEY, WireJson.write(next)).thenApply(_ -> next));
    originStored = updated.handle((_, _) -> null);
    return updated;
  }

  private CompletableFuture<AllocatedIds> begin(CallContext caller, HybridTs start, Origin own) {
    // Rejecting the new one instead would let killed clients block their successors.
    if (backups.size() == MAX_BACKUPS) {
      end(backups.firstEntry().getKey());
    }
    long id = start.value();
    Backup backup = new Backup(syncPoints.expectForBackup(id));
    backups.put(id, backup);
    return deps.call(caller, SyncPoints.MAX_WAIT, context -> capture(context, backup.point))
        .thenCompose(capture ->
            deps.call(
                caller,
                SyncPoints.MAX_WAIT,
                _ ->
                    deps.hadLogins()
                        .thenCompose(hadLogins ->
                            deps.loop()
                                .blocking(() ->
                                    WireJson.write(manifestOf(capture, start, own, hadLogins))))))
        .thenApply(manifest -> {
          renew(id).manifest = manifest;
          return new AllocatedIds(id);
        })
        .whenComplete((_, failure) -> {
          if (failure != null) {
            end(id);
          }
        });
  }

  /// Only the primary can place a sync point between its DDL operations.
  private CompletableFuture<SyncPoints.Capture> capture(
      CallContext context, SyncPoints.Expectation point) {
    ReplicationState state = deps.state();
    String source = state.source();
    if (source == null) {
      return point.broadcast(context);
    }
    PeerClient primary =
        new PeerClient(
            deps, Objects.requireNonNull(state.config().cluster(source)), state.config());
    return primary
        .send(context, new BroadcastSyncPoint(deps.clusterId(), point.id()))
        .whenComplete((_, _) -> primary.close())
        .exceptionally(failure -> {
          throw Futures.errorOf(failure)
              .inContext("the backup of a secondary needs its primary " + source);
        })
        .thenCompose(_ -> point.captured());
  }

  /// The sync point has another tick on each PChannel, and all of them are complete up to the
  /// lowest.
  private BackupManifest manifestOf(
      SyncPoints.Capture capture, HybridTs start, Origin own, boolean hadLogins) {
    HybridTs ts =
        Collections.min(capture.copies().values().stream().map(AckedBroadcast.Copy::tick).toList());
    if (start.isAfter(ts)) {
      throw DbException.withMessageSuffix(
          ErrorCode.TOO_MANY_REQUESTS, "a channel is behind the start of the backup");
    }
    return manifestOf(deps, capture.image(), capture.files(), ts, own, hadLogins);
  }

  /// Returns the manifest of those collections of `catalog` that have an entry in `pinned`.
  static BackupManifest manifestOf(
      ReplicationDeps deps,
      CatalogImage catalog,
      Map<CollectionId, SnapshotMeta.Contents> pinned,
      HybridTs ts,
      @Nullable Origin origin,
      boolean hadLogins) {
    CatalogImage image = catalog.withOnly(pinned.keySet());
    Collection<SnapshotMeta.Contents> contents = pinned.values();
    VChannel control = deps.pchannels().getFirst().controlChannel();
    Function<Message, byte[]> encoder =
        message -> MessageCodec.encode(WalMessage.of(control, message));
    Map<String, byte[]> access = new TreeMap<>();
    image.access().forEach((name, message) -> access.put(name, encoder.apply(message)));
    return new BackupManifest(
        ts,
        deps.version(),
        deps.pchannels(),
        deps.queryNodeCount(),
        image.definitions().values().stream().map(encoder).toList(),
        access,
        image.loads().values().stream().map(encoder).toList(),
        contents.stream()
            .flatMap(files -> files.segments().stream())
            .filter(each -> ts.isAtLeast(each.stats().minTs()))
            .toList(),
        contents.stream()
            .flatMap(files -> files.deltas().stream())
            .filter(each -> ts.isAtLeast(each.minTs()))
            .toList(),
        origin,
        catalog.collections().stream()
            .filter(each -> !pinned.containsKey(each.id()))
            .map(CollectionMeta::qualifiedName)
            .toList(),
        hadLogins);
  }

  CompletableFuture<BackupObjects> list(ListBackup request) {
    renew(request.id());
    String path = ObjectAssembler.validate(request.path());
    return deps.loop()
        .blocking(() ->
            new BackupObjects(
                ObjectAssembler.list(deps.objects(), ObjectPaths.formatOf(path), path)));
  }

  CompletableFuture<BackupPart> read(ReadBackup request) {
    byte[] manifest = renew(request.id()).manifest;
    boolean isManifest = request.key().equals(BackupManifest.KEY);
    long offset = request.offset();
    return deps.loop()
        .blocking(() -> {
          long size =
              isManifest
                  ? manifest.length
                  : deps.objects().sizeOrFail(ObjectAssembler.validate(request.key()));
          if (offset < 0 || offset > size) {
            throw DbException.outOfRange("offset", offset, 0, size);
          }
          int length = (int) Math.min(PART_BYTES, size - offset);
          return new BackupPart(
              isManifest
                  ? Arrays.copyOfRange(manifest, (int) offset, (int) offset + length)
                  : deps.objects().getRange(request.key(), offset, length),
              offset + length == size);
        });
  }

  private Backup renew(long id) {
    Backup backup = backups.get(id);
    if (backup == null) {
      throw DbException.invalid("the backup has expired, or the coordinator has restarted");
    }
    backups.putLast(id, backup);
    backup.expiry.cancel();
    backup.expiry = deps.loop().schedule(IDLE_TIMEOUT, () -> end(id));
    return backup;
  }

  CompletableFuture<Void> complete(long id) {
    end(id);
    long nowMs = deps.clock().wallMs();
    byte[] value = Long.toString(nowMs).getBytes(StandardCharsets.UTF_8);
    return deps.context().store().put(LAST_BACKUP_KEY, value).thenRun(() -> completedMs = nowMs);
  }

  @CanIgnoreReturnValue // It is already complete.
  CompletableFuture<Void> end(long id) {
    Backup backup = backups.remove(id);
    if (backup != null) {
      backup.expiry.cancel();
      backup.point.close();
    }
    return Futures.done();
  }
}
