package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.context.MetadataBudget.Share;
import io.elanus.role.coord.context.RestoreJobs;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.ExportSnapshot;
import io.elanus.wire.service.CatalogService.FindSnapshots;
import io.elanus.wire.service.CatalogService.SnapshotExported;
import io.elanus.wire.service.CatalogService.SnapshotList;
import io.elanus.wire.service.CatalogService.SnapshotView;
import io.elanus.wire.service.DdlRequest.CreateSnapshot;
import io.elanus.wire.service.DdlRequest.DropSnapshot;
import io.elanus.wire.service.DdlRequest.PinSnapshotData;
import io.elanus.wire.service.DdlRequest.RestoreExternalSnapshot;
import io.elanus.wire.service.DdlRequest.RestoreSnapshot;
import io.elanus.wire.service.DdlRequest.Snapshots;
import io.elanus.wire.service.DdlRequest.UnpinSnapshotData;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Creates, drops, exports and restores collection snapshots.
///
/// Requests are passed to [DdlIdempotency] with empty database and collection names, so that a
/// retry still matches after a rename.
///
/// Capturing a snapshot requires a flush, so it happens before any lock is acquired; one broadcast
/// then adds the snapshot to the catalog. A restore creates the collection, its indexes and the job
/// that copies its rows in one broadcast.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class SnapshotDdl {
  /// Larger than [SnapshotMeta#MAX_BYTES] because an exported snapshot has longer paths.
  private static final int MAX_RESTORED_BYTES = 700_000;

  /// The least that a job's record of a restored segment weighs in the metadata budget.
  private static final long MIN_JOB_BYTES_PER_PART = 1024;

  private final Catalog catalog;
  private final DdlRunner runner;
  private final DataCoord dataCoord;
  private final CollectionDdl collections;
  private final RestoreJobs restores;
  private final ObjectStore objects;
  private final ObjectVerifier verifier;
  private final Executor blocking;
  private final Tso tso;
  private final SnapshotPinDdl pins;

  /// The number of running exports by snapshot id.
  private final Map<Long, Integer> exporting = new ConcurrentSkipListMap<>();

  /// The latest export to each directory that is being written, by the URI of its manifest.
  private final Map<String, CompletableFuture<?>> lastExports = new ConcurrentHashMap<>();

  SnapshotDdl(
      Catalog catalog,
      DdlRunner runner,
      DataCoord dataCoord,
      CollectionDdl collections,
      RestoreJobs restores,
      Services services) {
    this.catalog = catalog;
    this.runner = runner;
    this.dataCoord = dataCoord;
    this.collections = collections;
    this.restores = restores;
    this.objects = services.objects();
    this.verifier = services.verifier();
    this.blocking = services.blocking();
    this.tso = services.tso();
    this.pins = new SnapshotPinDdl(catalog, runner, services.clock());
  }

  /// The services needed for exports, restores and pins.
  ///
  /// @param blocking runs object store I/O
  record Services(
      ObjectStore objects, ObjectVerifier verifier, Executor blocking, Tso tso, Clock clock) {}

  CompletableFuture<DdlResponse> alter(CallContext context, Snapshots request) {
    return switch (request) {
      case CreateSnapshot r -> create(context, r);
      case DropSnapshot r -> runner.run(context, r, this::checkDrop);
      case PinSnapshotData r -> runner.run(context, r, pins::pin);
      case UnpinSnapshotData r -> pins.unpin(context, r);
      case RestoreSnapshot r -> runner.run(context, r, this::checkRestore);
      case RestoreExternalSnapshot r -> restore(context, r);
    };
  }

  private CompletableFuture<DdlResponse> create(CallContext context, CreateSnapshot request) {
    CollectionMeta collection = catalog.requireCollection(request.database(), request.collection());
    // Fail before the flush, unless this may be a retry whose original took the name.
    if (context.idempotencyKey().isEmpty()) {
      checkNameUnused(collection, request.name());
    }
    HybridTs asOf = request.asOf();
    if (asOf != null && request.isTimeOfDay()) {
      asOf = tso.timeline().endOf(asOf.physicalMs());
    }
    return dataCoord
        .capture(context, collection, asOf)
        .thenCompose(contents -> commit(context, request, collection, contents));
  }

  /// Adds a capture to the catalog, and ends its protection once that has happened or cannot. A
  /// broadcast outlives the request's deadline, so then it is the one to end it.
  private CompletableFuture<DdlResponse> commit(
      CallContext context,
      CreateSnapshot request,
      CollectionMeta collection,
      SnapshotMeta.Contents contents) {
    Runnable unpin = () -> dataCoord.transfer().unpin(Map.of(collection.id(), contents));
    AtomicBoolean isClaimed = new AtomicBoolean();
    Function<CreateSnapshot, DdlPlan> check =
        _ -> {
          DdlPlan.Change change = checkCreate(request, collection, contents);
          if (isClaimed.getAndSet(true)) {
            throw DbException.withMessageSuffix(ErrorCode.DEADLINE_EXCEEDED, context.requestId());
          }
          return new DdlPlan.Change(change.idCount(), change.message(), unpin);
        };
    return Futures.call(() -> runner.run(context, request, check))
        .whenComplete((_, _) -> {
          if (!isClaimed.getAndSet(true)) {
            unpin.run();
          }
        });
  }

  private DdlPlan.Change checkCreate(
      CreateSnapshot request, CollectionMeta captured, SnapshotMeta.Contents contents) {
    CollectionMeta collection = catalog.requireCollection(request.database(), request.collection());
    if (!collection.id().equals(captured.id())) {
      throw CatalogErrors.collectionNotFound(request.database(), request.collection());
    }
    checkNameUnused(collection, request.name());

    SnapshotMeta snapshot =
        new SnapshotMeta(
            /* id= */ 0,
            request.name(),
            request.description(),
            collection,
            catalog.indexes(collection.id()),
            contents,
            List.of());
    checkSize(snapshot, SnapshotMeta.MAX_BYTES);
    return DdlPlan.withNewId(id -> new Message.CreateSnapshot(snapshot.withId(id)));
  }

  private static void checkSize(SnapshotMeta snapshot, int limit) {
    int bytes = WireJson.write(snapshot).length;
    if (bytes > limit) {
      throw DbException.withMessagePrefix(
          ErrorCode.RESOURCE_INSUFFICIENT,
          "the metadata of snapshot "
              + snapshot.name()
              + " and its "
              + snapshot.contents().segments().size()
              + " segments has "
              + bytes
              + " bytes, the limit is "
              + limit
              + "; compact the collection first");
    }
  }

  private void checkNameUnused(CollectionMeta collection, String name) {
    if (catalog.snapshot(collection.id(), name) != null) {
      throw DbException.invalid(
          "snapshot name " + name + " already exists in collection " + collection.id());
    }
  }

  /// Drops a snapshot. Succeeds if it does not exist.
  private DdlPlan checkDrop(DropSnapshot request) {
    CollectionMeta collection = catalog.requireCollection(request.database(), request.collection());
    SnapshotMeta snapshot = catalog.snapshot(collection.id(), request.name());
    if (snapshot == null) {
      return DdlPlan.NO_OP;
    }
    if (restores.isRestoring(snapshot.id())
        || exporting.containsKey(snapshot.id())
        || pins.isPinned(snapshot)) {
      throw DbException.withFields(ErrorCode.SNAPSHOT_PINNED, "snapshot", snapshot.name())
          .inContext("active pins exist, unpin before dropping");
    }
    return DdlPlan.change(new Message.DropSnapshot(collection.id(), snapshot.id()));
  }

  private DdlPlan checkRestore(RestoreSnapshot request) {
    CollectionMeta collection = catalog.requireCollection(request.database(), request.collection());
    SnapshotMeta snapshot = require(catalog, collection, request.name());

    return collections.restore(
        snapshot, /* exported= */ false, request.targetDatabase(), request.target());
  }

  private CompletableFuture<DdlResponse> restore(
      CallContext context, RestoreExternalSnapshot request) {
    // New auto-generated keys must exceed those that another cluster gave these rows.
    CompletableFuture<SnapshotMeta> snapshot = readExport(request.uri());
    return snapshot
        .thenCompose(read -> adoptEra(read.contents().ts()))
        .thenCompose(_ -> tso.advanceIdsToNow())
        .thenCompose(_ -> restore(context, request, snapshot.join()));
  }

  /// The rows of a snapshot keep their order and their age only in its era or a later one. Moving
  /// to that era changes all timestamps for good, so only an empty server does.
  private CompletableFuture<Void> adoptEra(HybridTs snapshotTs) {
    if (snapshotTs.era() <= tso.last().era()) {
      return CompletableFuture.completedFuture(null);
    }
    if (catalog.collectionCount() > 0
        || !catalog.replicationState().isPrimary()
        || snapshotTs.era() > HybridTs.MAX_ERA) {
      throw DbException.invalid(
          "the snapshot is from a server whose timestamps were reset more often than this one's;"
              + " restore it into a server without collections, and migrate it from there");
    }
    return tso.advanceTo(snapshotTs.atMs(tso.last().physicalMs()));
  }

  /// Reads the manifest of an exported snapshot and checks that it is consistent. The proxy
  /// validates its schema against the limits for a new collection.
  CompletableFuture<SnapshotMeta> readExport(String uri) {
    return Futures.submit(
        blocking,
        () -> {
          SnapshotMeta snapshot = SnapshotDirectory.ofUri(objects, uri).read(verifier);
          checkSize(snapshot, MAX_RESTORED_BYTES);
          SchemaAssembler.checkAssembled(snapshot.collection().schema());
          checkReferences(snapshot);
          checkParts(snapshot.contents().parts());
          return snapshot;
        });
  }

  private void checkParts(SnapshotMeta.@Nullable Parts parts) {
    if (parts != null
        && parts.count() * MIN_JOB_BYTES_PER_PART > runner.budget().limitBytes(Share.IMPORTS)) {
      throw runner.budget().exceeded(Share.IMPORTS);
    }
  }

  private static void checkReferences(SnapshotMeta snapshot) {
    CollectionMeta collection = snapshot.collection();
    long partitions = collection.partitions().stream().map(PartitionMeta::name).distinct().count();
    if (collection.shards() == 0
        || partitions == 0
        || partitions < collection.partitions().size()) {
      throw DbException.invalid(
          "the snapshot must have a shard, and partitions with distinct names");
    }
    if (snapshot.indexes().size() > IndexDdl.MAX_INDEXES) {
      throw DbException.outOfRange("indexes", snapshot.indexes().size(), 0, IndexDdl.MAX_INDEXES);
    }
    if (snapshot.indexes().stream()
        .anyMatch(index -> collection.schema().field(index.fieldId()) == null)) {
      throw DbException.invalid("the snapshot has an index on a field that is not in its schema");
    }
    if (!snapshot.contents().segments().stream()
        .allMatch(segment -> collection.vchannels().contains(segment.location().vchannel()))) {
      throw DbException.invalid("the snapshot has a segment that is in none of its shards");
    }
  }

  private CompletableFuture<DdlResponse> restore(
      CallContext context, RestoreExternalSnapshot request, SnapshotMeta snapshot) {
    return runner.run(
        context,
        request,
        _ ->
            collections.restore(
                snapshot, /* exported= */ true, request.targetDatabase(), request.target()));
  }

  /// Copies a snapshot to a directory in the object store. DropSnapshot is rejected while this
  /// runs.
  CompletableFuture<SnapshotExported> export(ExportSnapshot request) {
    CollectionMeta collection = require(request.collectionId());
    SnapshotMeta snapshot = require(catalog, collection, request.name());
    SnapshotDirectory directory = SnapshotDirectory.of(objects, request.directory());
    SnapshotMeta copy =
        snapshot
            .withCollection(RowPolicyDdl.definitionOfCopy(snapshot, collection))
            .withPins(List.of());
    exporting.merge(snapshot.id(), 1, Integer::sum);
    // One at a time, so that the second finds out if the first has another collection.
    CompletableFuture<Void> turn = new CompletableFuture<>();
    return Objects.requireNonNullElseGet(lastExports.put(directory.uri(), turn), Futures::done)
        .thenApplyAsync(
            _ -> {
              directory.write(verifier, copy);
              return new SnapshotExported(directory.uri());
            },
            blocking)
        .whenComplete((_, _) -> {
          exporting.computeIfPresent(snapshot.id(), (_, count) -> count > 1 ? count - 1 : null);
          lastExports.remove(directory.uri(), turn);
          turn.complete(null);
        });
  }

  private CollectionMeta require(CollectionId id) {
    CollectionMeta collection = catalog.collection(id);
    if (collection == null) {
      throw DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", id);
    }
    return collection;
  }

  SnapshotList list(FindSnapshots request) {
    CollectionMeta collection = require(request.collectionId());
    List<SnapshotView> found =
        catalog.snapshots(collection.id()).stream()
            .filter(snapshot -> request.name().isEmpty() || request.name().equals(snapshot.name()))
            .sorted(Comparator.comparing(SnapshotMeta::name))
            .map(snapshot -> view(snapshot, collection))
            .toList();
    if (found.isEmpty() && !request.name().isEmpty()) {
      throw notFound(collection, request.name());
    }
    return new SnapshotList(found);
  }

  /// Returns the snapshot, or throws SNAPSHOT_NOT_FOUND.
  static SnapshotMeta require(Catalog catalog, CollectionMeta collection, String name) {
    SnapshotMeta snapshot = catalog.snapshot(collection.id(), name);
    if (snapshot == null) {
      throw notFound(collection, name);
    }
    return snapshot;
  }

  private static DbException notFound(CollectionMeta collection, String name) {
    return DbException.withFields(ErrorCode.SNAPSHOT_NOT_FOUND, "snapshot", name)
        .inContext("collection " + collection.id());
  }

  private static SnapshotView view(SnapshotMeta snapshot, CollectionMeta collection) {
    return new SnapshotView(
        snapshot.name(),
        snapshot.description(),
        collection.name(),
        snapshot.collection().partitions().stream().map(PartitionMeta::name).toList(),
        snapshot.contents().ts());
  }
}
