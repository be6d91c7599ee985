package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.loop.Futures;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Compares the identity in the metadata store with those of the WAL and the object store. It
/// writes nothing, and may run while a coordinator advances the generation.
///
/// Thread-safe.
public final class StoreCheck {
  /// The stores whose contents the metadata describes. Each keeps a copy of its identity.
  public enum DataStore {
    OBJECTS("the object store"),
    WAL("the WAL");

    private final String label;

    DataStore(String label) {
      this.label = label;
    }
  }

  private final MetaStore meta;
  private final Supplier<WalIdentity> wal;
  private final Supplier<ObjectStore> objects;
  private final Executor blocking;
  private final boolean standalone;

  /// Creates a check that obtains only the stores that it is asked to compare.
  ///
  /// @param standalone whether one process owns all stores
  public StoreCheck(
      MetaStore meta,
      Supplier<WalIdentity> wal,
      Supplier<ObjectStore> objects,
      Executor blocking,
      boolean standalone) {
    this.meta = meta;
    this.wal = wal;
    this.objects = objects;
    this.blocking = blocking;
    this.standalone = standalone;
  }

  /// The outcome of a comparison.
  ///
  /// @param entry the stored [IdentityRecord], if any
  /// @param identities the identities of the compared stores that have one
  /// @param mismatch why the stores do not belong together, or null
  record Result(
      Optional<KeyValue> entry,
      Map<DataStore, StoreIdentity> identities,
      @Nullable String mismatch) {
    IdentityRecord record() {
      return IdentityRecord.of(entry);
    }
  }

  /// Returns a future that fails with DATA_INTEGRITY, and a message for the operator, unless
  /// `stores` belong to the metadata.
  public CompletableFuture<Void> verify(Set<DataStore> stores) {
    CompletableFuture<Void> matched = compare(stores).thenAccept(this::requireMatch);
    return stores.contains(DataStore.OBJECTS)
        ? matched.thenCompose(_ -> requireNotOlderThanCheckpoint())
        : matched;
  }

  /// Fails with DATA_INTEGRITY if a cluster's checkpoint is newer than the metadata. The
  /// generations lag by up to a round, but every acknowledged DDL has advanced the checkpoint.
  CompletableFuture<Void> requireNotOlderThanCheckpoint() {
    if (standalone) {
      return Futures.done();
    }
    return Futures.submit(blocking, () -> new CheckpointObjects(objects.get()).latest())
        .thenCompose(latest ->
            meta.get(CheckpointChain.MARKER_KEY)
                .thenAccept(marker -> {
                  if (latest.isPresent()
                      && latest.get().number() > CheckpointChain.numberOf(marker)) {
                    throw olderThanCheckpoint();
                  }
                }));
  }

  static DbException olderThanCheckpoint() {
    return DbException.withExactMessage(
            ErrorCode.DATA_INTEGRITY,
            "the metadata is older than its checkpoint in the object store. Nothing was deleted. Check etcd.endpoints and etcd.rootPath, or stop all processes and run 'elanus recover'; see docs/guides/recovery.md")
        .withReason(ErrorReason.STORE_MISMATCH);
  }

  /// Decodes a metadata entry by which the stores are compared. A corrupt one counts as a mismatch,
  /// as the corrupt identity of a data store does.
  static <T> T decode(Supplier<T> decoder) {
    try {
      return decoder.get();
    } catch (DbException e) {
      throw e.code() == ErrorCode.DATA_INTEGRITY ? e.withReason(ErrorReason.STORE_MISMATCH) : e;
    }
  }

  /// Returns the data store whose identity is missing or corrupt, provided that the other one
  /// matches the metadata. Blocks.
  ///
  /// @throws java.util.concurrent.CompletionException as [#verify] does, for any other mismatch
  public Optional<DataStore> findStoreWithoutIdentity() {
    Set<DataStore> others = EnumSet.allOf(DataStore.class);
    Result result = compare(others).join();
    Optional<DataStore> lost =
        others.stream()
            .filter(each ->
                result.record().isConfirmed()
                    && result
                        .identities()
                        .getOrDefault(each, StoreIdentity.CORRUPT)
                        .equals(StoreIdentity.CORRUPT))
            .findFirst();
    lost.ifPresent(others::remove);
    verify(others).join();
    return lost;
  }

  /// Returns the identity of the metadata. Blocks.
  public StoreIdentity identity() {
    return IdentityRecord.of(meta.get(IdentityRecord.KEY).join()).identity();
  }

  /// Reads the metadata before and after the data stores, whose generations must lie in between.
  CompletableFuture<Result> compare(Set<DataStore> stores) {
    return meta.get(IdentityRecord.KEY)
        .thenCompose(before ->
            CompletableFuture.supplyAsync(() -> read(stores, before.isPresent()), blocking)
                .thenCompose(identities ->
                    meta.get(IdentityRecord.KEY)
                        .thenCompose(after -> judge(stores, identities, before, after))));
  }

  private Map<DataStore, StoreIdentity> read(Set<DataStore> stores, boolean hasMetadata) {
    Map<DataStore, StoreIdentity> found = new EnumMap<>(DataStore.class);
    if (stores.contains(DataStore.OBJECTS) && objects.get().exists(ObjectKeys.IDENTITY)) {
      String text = new String(objects.get().get(ObjectKeys.IDENTITY), StandardCharsets.US_ASCII);
      found.put(DataStore.OBJECTS, StoreIdentity.parse(text.strip()));
      if (!hasMetadata && !standalone) {
        // Only the checkpoint then shows the format, which a recovery must know before it writes.
        new CheckpointObjects(objects.get()).requireSupported();
      }
    }
    if (stores.contains(DataStore.WAL)) {
      wal.get().read().ifPresent(identity -> found.put(DataStore.WAL, identity));
    }
    return found;
  }

  private CompletableFuture<Result> judge(
      Set<DataStore> stores,
      Map<DataStore, StoreIdentity> identities,
      Optional<KeyValue> before,
      Optional<KeyValue> after) {
    IdentityRecord record = IdentityRecord.of(after);
    long confirmed = IdentityRecord.of(before).confirmed();
    String mismatch =
        stores.stream()
            .sorted()
            .map(store -> mismatch(store, identities.get(store), record, confirmed))
            .filter(Objects::nonNull)
            .findFirst()
            .orElse(null);
    StoreIdentity stored = identities.get(DataStore.OBJECTS);
    if (mismatch == null && stored != null && stored.generation() < confirmed) {
      // A delayed write can set the object back, so only missing segments prove an older bucket.
      String older =
          olderThan(DataStore.OBJECTS.label, stored.generation(), "the metadata", confirmed);
      return new StoreContents(meta, objects.get(), blocking)
          .lacksSegments()
          .thenApply(lacks -> new Result(after, identities, lacks ? older : null));
    }
    // Only a coordinator, which has all stores, gives them their first identity.
    if (mismatch != null || record.isConfirmed() || stores.size() < DataStore.values().length) {
      return CompletableFuture.completedFuture(new Result(after, identities, mismatch));
    }
    return new StoreContents(meta, objects.get(), blocking)
        .mismatchOfNewStores(wal.get()::hasLogs)
        .thenApply(found -> new Result(after, identities, found));
  }

  private @Nullable String mismatch(
      DataStore dataStore, @Nullable StoreIdentity found, IdentityRecord record, long confirmed) {
    String store = dataStore.label;
    if (found == null) {
      return confirmed == 0
          ? null
          : store
              + " is missing or is not the one that the metadata belongs to: it has no identity";
    }
    if (found.equals(StoreIdentity.CORRUPT)) {
      return "the identity of " + store + " is corrupt";
    }
    if (!record.exists()) {
      return "the metadata is missing: it has no identity, but " + store + " has " + found;
    }
    if (found.id() != record.id()) {
      return "%s and the metadata belong to different deployments: their identities are %s and %s"
          .formatted(store, found, record.identity());
    }
    if (found.generation() > record.generation()) {
      return olderThan("the metadata", record.generation(), store, found.generation());
    }
    return (standalone || dataStore == DataStore.WAL) && found.generation() < confirmed
        ? olderThan(store, found.generation(), "the metadata", confirmed)
        : null;
  }

  private static String olderThan(String older, long olderMs, String newer, long newerMs) {
    return "%s is older than %s: they date from %s and %s"
        .formatted(older, newer, Instant.ofEpochMilli(olderMs), Instant.ofEpochMilli(newerMs));
  }

  Result requireMatch(Result result) {
    if (result.mismatch() == null) {
      return result;
    }
    String remedy =
        standalone
            ? "Put back the meta, wal and objects directories that were last used together, or"
                + " restore the whole data directory from a backup"
            : "Check etcd.endpoints, etcd.rootPath, minio.bucketName, minio.rootPath,"
                + " mq.type, kafka.brokerList and msgChannel.chanNamePrefix.cluster, or bring back the"
                + " store's latest state. If etcd is lost or outdated, 'elanus recover' restores it from the bucket";
    throw DbException.withExactMessage(
            ErrorCode.DATA_INTEGRITY,
            result.mismatch()
                + ". Nothing was deleted. "
                + remedy
                + ". If that is impossible, copy the stores and start once with"
                + " --set elanus.storage.forceStart=true, which gives up the data that the metadata"
                + " does not describe; see docs/guides/recovery.md")
        .withReason(ErrorReason.STORE_MISMATCH);
  }
}
