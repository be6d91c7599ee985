package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Put;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnSplitter;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.balance.ChannelAssignment;
import io.elanus.role.coord.catalog.CatalogKeys;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.tso.Tso;
import io.elanus.role.streaming.recovery.LogReplay;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.recovery.RepairedLog;
import io.elanus.server.cluster.Session;
import io.elanus.server.config.NodeSettings;
import io.elanus.wire.codec.WireJson;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Restores the metadata of a stopped cluster from its [checkpoint][MetadataCheckpointer] (rules
/// S-09 to S-11). The result is a state that the metadata store once had and for which all files
/// and WAL records still exist, so the cluster starts on it as it would after a crash.
///
/// The identity is deleted first and written last. No process starts on the metadata in between,
/// and an interrupted recovery can be repeated.
///
/// Not thread-safe. No method blocks.
public final class MetadataRecovery {
  /// The time that a coordinator has to answer a challenge, and in which the sessions of stopped
  /// processes end. It exceeds [WalBackend#MAX_LEASE].
  public static final Duration CHALLENGE_TIME = MetadataCheckpointer.POLL_INTERVAL.multipliedBy(3);

  private static final Duration CHALLENGE_POLL_INTERVAL = Duration.ofSeconds(1);

  /// Exceeds the terms and checkpoint numbers that a cluster can use up between two checkpoints.
  private static final long MARGIN = 1 << 20;

  private static final Pattern LEFTOVER =
      Pattern.compile(
          "session/(id-allocation|id-offset|secret|health/.*)|coord/leader|store/logins|(balance/channel|wal/fence)/.*");

  /// The summary of a checkpoint that a recovery would restore.
  ///
  /// @param time when the checkpoint's identity was last advanced; all later changes are included
  ///   too
  /// @param mismatch why the cluster will not start on the restored metadata, or null
  /// @param replacedKeys the number of keys in the metadata store, which the recovery deletes
  public record Plan(
      Instant time,
      int databases,
      int collections,
      int segments,
      int users,
      int roles,
      int replacedKeys,
      @Nullable String mismatch) {}

  private final StoreGuard.Stores stores;
  private final NodeSettings settings;
  private final Threads threads;
  private final Consumer<String> progress;
  private final MetaStore meta;
  private final CheckpointObjects objects;
  private final Executor blocking;
  private final Scheduler scheduler;
  private SortedMap<String, byte[]> entries = new TreeMap<>();
  private long number;

  private final List<String> damage = new ArrayList<>();

  /// Creates a recovery that reports each of its steps to `progress`.
  public MetadataRecovery(
      StoreGuard.Stores stores, NodeSettings settings, Threads threads, Consumer<String> progress) {
    this.stores = stores;
    this.settings = settings;
    this.threads = threads;
    this.progress = progress;
    this.meta = stores.meta();
    this.objects = new CheckpointObjects(stores.objects());
    this.blocking = threads.blocking("store/recovery");
    this.scheduler = Scheduler.on(threads, blocking);
  }

  /// Reads the checkpoint once the cluster has proved to be stopped. It changes nothing, except
  /// that it ends the revocation of WAL leases by an interrupted recovery that is no longer needed.
  ///
  /// @return empty if the metadata store is up to date. Fails with SERVICE_UNAVAILABLE if the
  ///   cluster is running, and with DATA_INTEGRITY if there is no intact checkpoint or the metadata
  ///   store belongs to another deployment.
  public CompletableFuture<Optional<Plan>> plan() {
    return Futures.submit(blocking, this::latest)
        .thenCompose(last ->
            requireOwnOrEmpty()
                .thenCompose(_ -> requireStopped(last.number()))
                .thenCompose(_ -> isUpToDate(last))
                .thenComposeAsync(
                    isUpToDate ->
                        isUpToDate
                            ? admitAllWriters(stores).thenApply(_ -> Optional.<Plan>empty())
                            : read(last).thenApply(Optional::of),
                    blocking));
  }

  private CheckpointObjects.Name latest() {
    return objects
        .latest()
        .orElseThrow(() ->
            DbException.withExactMessage(
                ErrorCode.DATA_INTEGRITY,
                "the object store has no metadata checkpoint. Check minio.address, minio.bucketName and minio.rootPath; if they are right, restore a backup"));
  }

  /// Rejects the metadata of another deployment, which a recovery would destroy.
  private CompletableFuture<Void> requireOwnOrEmpty() {
    return checkOf(meta)
        .compare(Set.of(StoreCheck.DataStore.OBJECTS))
        .thenAccept(result -> {
          StoreIdentity inBucket = result.identities().get(StoreCheck.DataStore.OBJECTS);
          if (inBucket != null && !inBucket.equals(StoreIdentity.CORRUPT)) {
            requireOwn(result.record(), inBucket.id());
          }
        });
  }

  /// The marker of an earlier recovery is far ahead, also if the former cluster has outrun it.
  private CompletableFuture<Boolean> isUpToDate(CheckpointObjects.Name last) {
    return checkOf(meta)
        .compare(Set.of(StoreCheck.DataStore.OBJECTS))
        .thenCombine(
            meta.get(CheckpointChain.MARKER_KEY),
            (checked, marker) -> {
              StoreIdentity inBucket = checked.identities().get(StoreCheck.DataStore.OBJECTS);
              return checked.record().exists()
                  && CheckpointChain.numberOf(marker) >= last.number()
                  && (inBucket == null || inBucket.generation() <= checked.record().generation());
            });
  }

  /// Undoes what an interrupted recovery has done to the logs of the channels in the metadata.
  static CompletableFuture<Void> admitAllWriters(StoreGuard.Stores stores) {
    return stores
        .meta()
        .range(KeyRange.prefix(ChannelAssignment.PREFIX))
        .thenCompose(stored ->
            admitAllWriters(
                stores.wal(),
                stored.entries().stream()
                    .map(entry -> WireJson.read(entry.value(), ChannelAssignment.class).pchannel())
                    .toList()));
  }

  private static CompletableFuture<Void> admitAllWriters(
      WalBackend wal, Collection<PChannel> pchannels) {
    return Futures.forEach(
        List.copyOf(pchannels), pchannel -> wal.revokeLeases(pchannel, /* term= */ 0));
  }

  private static void requireOwn(IdentityRecord stored, long id) {
    if (stored.exists() && stored.id() != id) {
      throw DbException.withExactMessage(
          ErrorCode.DATA_INTEGRITY,
          "etcd has the metadata of another deployment; correct the settings, or choose an unused etcd.rootPath");
    }
  }

  private StoreCheck checkOf(MetaStore store) {
    String prefix = settings.coord().channels().prefix();
    return new StoreCheck(
        store,
        () -> stores.wal().identity(prefix),
        stores::objects,
        blocking,
        /* standalone= */ false);
  }

  /// The cluster may be using another metadata store, so its coordinator is asked through the
  /// object store.
  private CompletableFuture<Void> requireStopped(long lastNumber) {
    progress.accept(
        "checking for %d s that the cluster is stopped".formatted(CHALLENGE_TIME.toSeconds()));
    ObjectStore store = stores.objects();
    Deadline end = Deadline.after(threads.clock(), CHALLENGE_TIME);
    return CompletableFuture.runAsync(
            () -> store.put(CheckpointObjects.CHALLENGE, new byte[0]), blocking)
        .thenCompose(_ -> awaitAnswer(end))
        .thenAcceptAsync(
            _ -> {
              if (!store.delete(CheckpointObjects.CHALLENGE) || latest().number() != lastNumber) {
                throw running("a coordinator is using the object store");
              }
            },
            blocking)
        .thenCompose(_ -> requireNoSession());
  }

  private CompletableFuture<Void> awaitAnswer(Deadline end) {
    return scheduler
        .delay(CHALLENGE_POLL_INTERVAL)
        .thenComposeAsync(
            _ ->
                end.hasPassed(threads.clock())
                        || !stores.objects().exists(CheckpointObjects.CHALLENGE)
                    ? Futures.done()
                    : awaitAnswer(end),
            blocking);
  }

  private CompletableFuture<Void> requireNoSession() {
    return Session.list(meta)
        .thenAccept(members -> {
          if (!members.isEmpty()) {
            throw running("etcd has the session of the process at " + members.getFirst().address());
          }
        });
  }

  private static DbException running(String evidence) {
    return DbException.withExactMessage(
        ErrorCode.SERVICE_UNAVAILABLE,
        "the cluster is still running: " + evidence + ". Stop all its processes, and try again");
  }

  private CompletableFuture<Plan> read(CheckpointObjects.Name last) {
    progress.accept("reading the checkpoint");
    number = last.number();
    entries = objects.read(last);
    entries.computeIfPresent(
        IdentityRecord.KEY, (_, value) -> IdentityRecord.decode(value).orConfirmed().encode());
    MetaStore copy = new MemoryMetaStore(threads.clock(), threads.timers());
    return putAll(copy, entries)
        .thenCompose(_ -> checkOf(copy).compare(Set.of(StoreCheck.DataStore.values())))
        .whenComplete((_, _) -> copy.close())
        .thenCompose(checked ->
            meta.range(KeyRange.ALL)
                .thenApply(stored -> {
                  IdentityRecord identity =
                      checked.record().requireSupported(settings.cluster().maxVersion());
                  requireOwn(
                      IdentityRecord.of(
                          stored.entries().stream()
                              .filter(entry -> entry.key().equals(IdentityRecord.KEY))
                              .findFirst()),
                      identity.id());
                  requireOnlyOwnKeys(stored.entries());
                  return new Plan(
                      Instant.ofEpochMilli(identity.generation()),
                      under(CatalogKeys.DATABASES).size(),
                      under(CatalogKeys.COLLECTIONS).size(),
                      (int)
                          under(SegmentChange.SEGMENTS).stream()
                              .filter(value -> WireJson.read(value, SegmentRecord.class).isLive())
                              .count(),
                      under(CatalogKeys.USERS).size(),
                      under(CatalogKeys.ROLES).size(),
                      stored.entries().size(),
                      checked.mismatch());
                }));
  }

  /// Without an identity, the store can have only what refused processes and an interrupted
  /// recovery have left. Milvus has the same default root path.
  private void requireOnlyOwnKeys(List<KeyValue> stored) {
    if (stored.stream().anyMatch(entry -> entry.key().equals(IdentityRecord.KEY))) {
      return;
    }
    for (KeyValue entry : stored) {
      if (!entries.containsKey(entry.key()) && !LEFTOVER.matcher(entry.key()).matches()) {
        throw DbException.withExactMessage(
            ErrorCode.DATA_INTEGRITY,
            "etcd has the key %s, which is not part of the checkpoint and may belong to another application; choose an unused etcd.rootPath"
                .formatted(entry.key()));
      }
    }
  }

  private Collection<byte[]> under(String prefix) {
    return entries.subMap(prefix, prefix + Character.MAX_VALUE).values();
  }

  private static CompletableFuture<Void> putAll(MetaStore store, Map<String, byte[]> values) {
    List<Put> puts =
        values.entrySet().stream().map(entry -> new Put(entry.getKey(), entry.getValue())).toList();
    return Futures.forEach(
        TxnSplitter.split(new Txn(List.of(), puts, List.of()), Txn.builder().build()), store::txn);
  }

  /// Replaces the content of the metadata store as announced in `plan`, the result of [#plan].
  /// Fails as that does if the cluster has been started since.
  ///
  /// @return the damage that was found at the ends of the logs, which needs a repair
  public CompletableFuture<List<String>> apply(Plan plan) {
    Map<String, Optional<byte[]>> unchanged = new TreeMap<>();
    entries.forEach((key, value) -> unchanged.put(key, Optional.of(value)));
    Map<String, byte[]> last = new TreeMap<>();
    last.put(IdentityRecord.KEY, Objects.requireNonNull(entries.remove(IdentityRecord.KEY)));
    last.put(FencedStore.TERM_KEY, WireJson.write(removeNumber(FencedStore.TERM_KEY) + MARGIN));
    entries.put(CheckpointChain.MARKER_KEY, WireJson.write(number + MARGIN));
    // Terms and revisions advance more slowly than the time.
    long nowMs = Math.max(threads.clock().wallMs(), plan.time().toEpochMilli());
    entries.put(
        Session.ID_OFFSET_KEY,
        WireJson.write(Math.max(nowMs, removeNumber(Session.ID_OFFSET_KEY) + MARGIN)));
    Map<PChannel, Long> terms = raiseChannelTerms(nowMs);
    return fenceFormerCluster(terms)
        .thenRunAsync(
            () -> {
              if (plan.mismatch() == null) {
                supersedeCheckpoint(unchanged);
              }
            },
            blocking)
        .exceptionallyCompose(failure ->
            admitAllWriters(stores.wal(), terms.keySet())
                .thenCompose(_ -> CompletableFuture.failedFuture(failure)))
        .thenRun(() -> progress.accept("writing " + entries.size() + " keys"))
        .thenCompose(_ -> meta.txn(Txn.builder().deletePrefix("").build()))
        .thenCompose(_ -> putAll(meta, entries))
        .thenCompose(_ ->
            plan.mismatch() == null
                ? lastTick(terms)
                : CompletableFuture.completedFuture(HybridTs.ZERO))
        .thenCompose(tick -> {
          HybridTs bound =
              HybridTs.max(tick.plus(1), new HybridTs(removeNumber(Tso.TIMESTAMP_KEY)));
          // Ids start at a timestamp and are consumed more slowly than timestamps advance.
          HybridTs ids = new HybridTs(removeNumber(Tso.ID_KEY));
          last.put(Tso.TIMESTAMP_KEY, WireJson.write(bound.value()));
          last.put(
              Tso.ID_KEY,
              WireJson.write(HybridTs.max(HybridTs.max(ids, ids.atMs(nowMs)), bound).value()));
          return putAll(meta, last);
        })
        .thenCompose(_ -> plan.mismatch() == null ? outdateEarlierMetadata() : Futures.done())
        .thenCompose(
            _ -> admitAllWriters(stores.wal(), terms.keySet())) // The logs now have the new terms.
        .thenApply(_ -> List.copyOf(damage));
  }

  /// A cluster that was paused or cut off may return at any time. If it has by now, this challenge
  /// finds it. If it does later, it can no longer acknowledge a write that the recovery would lose.
  private CompletableFuture<Void> fenceFormerCluster(Map<PChannel, Long> terms) {
    progress.accept("fencing the writers of " + terms.size() + " logs");
    return Futures.forEach(
            List.copyOf(terms.entrySet()),
            term -> stores.wal().revokeLeases(term.getKey(), term.getValue()))
        .thenCompose(_ -> requireStopped(number));
  }

  /// Stores the checkpoint again under a higher number, which outdates the former metadata before a
  /// log gets a term that it could not open. Blocks.
  ///
  /// A round of the former coordinator also lists the objects after it has written one, so at least
  /// one of the two sees the other's, and gives up.
  private void supersedeCheckpoint(Map<String, Optional<byte[]>> content) {
    CheckpointObjects.Name copy = new CheckpointObjects.Name(number + MARGIN, number + MARGIN);
    objects.write(copy, content);
    if (objects.list().stream()
        .anyMatch(name -> name.isComplete() && name.number() > number && !name.equals(copy))) {
      stores.objects().delete(copy.key());
      throw running("a coordinator is using the object store");
    }
  }

  private long removeNumber(String key) {
    byte[] value = entries.remove(key);
    return value == null ? 0 : WireJson.read(value, Long.class);
  }

  private Map<PChannel, Long> raiseChannelTerms(long nowMs) {
    CoordConfig.Channels channels = settings.coord().channels();
    Map<PChannel, Long> terms = new TreeMap<>();
    for (int i = 0; i < channels.count(); i++) {
      terms.put(PChannel.of(channels.prefix(), i), nowMs);
    }
    // The stored channels count if there are any, because these settings may differ from the
    // cluster's.
    if (!under(ChannelAssignment.PREFIX).isEmpty()) {
      terms.clear();
    }
    for (byte[] value : under(ChannelAssignment.PREFIX)) {
      ChannelAssignment stored = WireJson.read(value, ChannelAssignment.class);
      terms.put(stored.pchannel(), Math.max(nowMs, stored.term() + MARGIN));
    }
    terms.forEach((pchannel, term) ->
        entries.put(
            ChannelAssignment.PREFIX + pchannel.name(),
            WireJson.write(new ChannelAssignment(pchannel, Reconciliation.NO_NODE, term))));
    return terms;
  }

  /// Returns the highest time tick in the logs, which exceeds the stored bound and may exceed the
  /// clock.
  private CompletableFuture<HybridTs> lastTick(Map<PChannel, Long> terms) {
    progress.accept("reading the ends of " + terms.size() + " logs");
    CompletableFuture<HybridTs> highest = CompletableFuture.completedFuture(HybridTs.ZERO);
    for (Map.Entry<PChannel, Long> term : terms.entrySet()) {
      highest =
          highest.thenCompose(before ->
              lastTick(term.getKey(), term.getValue())
                  .thenApply(tick -> HybridTs.max(before, tick)));
    }
    return highest;
  }

  private CompletableFuture<HybridTs> lastTick(PChannel pchannel, long term) {
    return new RecoveryStore(meta, pchannel, term)
        .read()
        .thenCompose(stored ->
            stores
                .wal()
                .open(pchannel, term, new WalOpenOptions(stored.state().position()))
                .thenApplyAsync(
                    opened -> {
                      try (WalLog log = RepairedLog.of(opened, stored.gaps())) {
                        return LogReplay.run(stored.state(), log).lastTick();
                      }
                    },
                    blocking))
        .exceptionally(failure -> {
          DbException error = Futures.errorOf(failure);
          if (error.code() != ErrorCode.DATA_INTEGRITY
              && error.code() != ErrorCode.IO_KEY_NOT_FOUND) {
            throw error;
          }
          damage.add(String.valueOf(error.getMessage()));
          return HybridTs.ZERO;
        });
  }

  /// Runs a round, after which the former metadata store is rejected should it ever return.
  private CompletableFuture<Void> outdateEarlierMetadata() {
    StoreGuard guard = new StoreGuard(stores, settings, threads, new Rng(0), (_, _) -> {});
    return guard.runRound().whenComplete((_, _) -> guard.close());
  }
}
