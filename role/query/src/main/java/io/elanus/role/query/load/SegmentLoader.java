package io.elanus.role.query.load;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.memory.MemoryUse;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.ScalarIndexFormat;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.segment.format.MappedFile;
import io.elanus.engine.segment.format.StoredFile;
import io.elanus.engine.segment.format.TermFile;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.cache.CacheSession;
import io.elanus.engine.storage.cache.CachedObjectStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.ObjectReader;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.query.load.LoadDefaults.DataKind;
import io.elanus.role.query.load.LoadDefaults.FileMode;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.LoadMode;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.WarmupPolicy;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Loads a segment with its indexes and delta logs from the object store. A file is warmed up by
/// verifying its checksums. Delta logs are cached because many segments share them.
///
/// Thread-safe. Loading blocks.
public final class SegmentLoader {
  private static final Logger LOG = LoggerFactory.getLogger(SegmentLoader.class);

  private final ObjectStore store;
  private final LoadDefaults defaults;
  private final LoadedDataMemory memory;
  private final Cache<String, DeltaLog> deltas;

  public SegmentLoader(ObjectStore store, LoadDefaults defaults, LoadedDataMemory memory) {
    this.store = store;
    this.defaults = defaults;
    this.memory = memory;
    // Weights are in KiB. Soft values need no reservation, because they are collected before the
    // heap runs out.
    // Besides its key, each delete takes 16 bytes: a time tick and a partition id.
    this.deltas =
        Caffeine.newBuilder()
            .softValues()
            .maximumWeight(memory.budget().pool(MemoryUse.METADATA).guaranteedBytes() >> 10)
            .weigher((String path, DeltaLog log) ->
                1 + (int) ((log.keys().heapBytes() + 16L * log.ticks().length) >> 10))
            .executor(Runnable::run)
            .build();
  }

  /// Loads a segment. The caller owns its only reference.
  ///
  /// @throws DbException `SEGMENT_LOAD_FAILED` naming a missing or corrupt object,
  ///   `MEMORY_LIMIT_EXCEEDED` if it exceeds the memory or mapping budget, or `IO_FAILED`
  LoadedSegment load(LoadSegment request) {
    try {
      memory.checkHeapForSegment();
      LoadedFiles files = filesOf(request);
      try {
        return open(request, files);
      } catch (DbException e) {
        if (discardCached(files, request, e)) {
          return open(request, filesOf(request));
        }
        throw e;
      }
    } catch (DbException e) {
      throw loadFailed(request, e);
    } catch (InternalError e) {
      throw loadFailed(
          request,
          isRemote()
              ? CacheSession.damaged().causedBy(e)
              : unreadable(request.segment().path(), e));
    }
  }

  /// Removes the objects that `error` blames from the cache, and returns whether they can be
  /// fetched again. A segment's objects go together, because each is checked against the other.
  private static boolean discardCached(LoadedFiles files, LoadSegment request, DbException error) {
    String key = Objects.requireNonNullElse(error.objectKey(), "");
    String path = request.segment().path();
    return isCorruption(error) && files.discardCached(key.startsWith(path) ? path : key);
  }

  /// Returns whether the error may be due to bytes that were damaged before they were cached.
  private static boolean isCorruption(DbException error) {
    return error.code() == ErrorCode.DATA_INTEGRITY || error.code() == ErrorCode.IO_UNEXPECTED_EOF;
  }

  static DbException unreadable(String path, Throwable fault) {
    return DbException.corruptObject(path, "it is truncated or unreadable").causedBy(fault);
  }

  /// Returns whether loads wait for a remote store.
  boolean isRemote() {
    return store instanceof CachedObjectStore;
  }

  /// Returns whether loaded segments map files, which other programs can modify.
  boolean mapsFiles() {
    return isRemote() || store instanceof LocalObjectStore;
  }

  private LoadedFiles filesOf(LoadSegment request) {
    return new LoadedFiles(store, request.segment(), memory, file -> modeOf(file, request.modes()));
  }

  private LoadedSegment open(LoadSegment request, LoadedFiles files) {
    request.segment().indexes().forEach(index -> files.announceIndex(index.path()));
    Runnable checkCache = files.watchCache();
    try (var _ = files.reads().pin()) {
      SealedSegment segment = SealedSegment.open(files.store(), request.segment().path(), files);
      try {
        segment.checkMatches(request.segment().path(), request.segment().stats().summary());
        LoadedSegment loaded = new LoadedSegment(request.segment(), segment, files);
        Consumer<StoredFile> warmUp =
            file -> warmUp(loaded, file, modeOf(file, request.modes()).warmup());
        segment.files().stream().filter(file -> file.kind() == StoredFile.Kind.KEY).forEach(warmUp);
        segment.openKeyIndex();
        // A match can make the delta logs obsolete, and they would not outlast a long warm-up.
        applyDeltas(loaded, request);
        segment.files().stream().filter(file -> file.kind() != StoredFile.Kind.KEY).forEach(warmUp);
        update(loaded, request);
        checkCache.run();
        return loaded;
      } catch (RuntimeException | InternalError e) {
        try {
          checkCache.run(); // Otherwise the error would blame the object.
        } finally {
          segment.release();
        }
        throw e;
      }
    }
  }

  private FileMode modeOf(StoredFile file, LoadModes requested) {
    DataKind kind =
        file.kind() == StoredFile.Kind.VECTOR ? DataKind.VECTOR_FIELD : DataKind.SCALAR_FIELD;
    FileMode mode = defaults.resolve(kind, requested.of(file.field()), file.sizeBytes());
    // Deletes look up primary keys on threads that must not block on a cold file.
    return file.kind() == StoredFile.Kind.KEY
        ? new FileMode(mode.isMapped(), WarmupPolicy.SYNC)
        : mode;
  }

  private static void warmUp(LoadedSegment loaded, StoredFile file, WarmupPolicy warmup) {
    switch (warmup) {
      case SYNC -> loaded.segment().verify(file);
      case ASYNC -> loaded.warmUpLater(() -> loaded.segment().verify(file));
      case DISABLE -> {}
    }
  }

  /// Attaches new indexes and delta logs and detaches dropped scalar indexes. Throws like [#load],
  /// in which case the segment remains usable.
  void refresh(LoadedSegment loaded, LoadSegment request) {
    try (var _ = loaded.files.reads().pin()) {
      update(loaded, request);
    } catch (DbException e) {
      discardCached(loaded.files, request, e);
      throw loadFailed(request, e);
    }
  }

  private static DbException loadFailed(LoadSegment request, DbException cause) {
    if (cause.code() == ErrorCode.MEMORY_LIMIT_EXCEEDED || cause.code() == ErrorCode.IO_FAILED) {
      return cause; // These errors do not indicate corrupt data.
    }
    return DbException.withExactMessage(
            ErrorCode.SEGMENT_LOAD_FAILED,
            "segment load failed[segment=" + request.segment().id() + "]: " + cause.getMessage())
        .causedBy(cause);
  }

  /// Brings the segment's indexes and deletes in line with the request. An index with an empty path
  /// has no file to load.
  private void update(LoadedSegment loaded, LoadSegment request) {
    Set<String> requestedPaths = new TreeSet<>();
    for (SegmentIndexMeta index : request.segment().indexes()) {
      requestedPaths.add(index.path());
      if (!index.path().isEmpty() && !loaded.indexes.containsKey(index.path())) {
        // Searches may still use the file of a vector index that an earlier request attached.
        boolean isShared = loaded.files.hasIndex(index.path());
        try {
          loaded.files.restoreColumns();
          if (index.indexId().isImplicit()) {
            attachTerms(loaded, index.path(), request.modes().of(index.fieldId()));
          } else {
            attach(loaded, index, request.modes().of(index.indexId()));
          }
        } catch (RuntimeException e) {
          if (!isShared) {
            loaded.files.removeIndex(index.path()).run();
          }
          throw e;
        }
        loaded.indexes.put(index.path(), index.fieldId());
      }
    }
    loaded.indexes.forEach((path, field) -> {
      // Such a file leaves without a replacement only if it is damaged.
      if (!requestedPaths.contains(path) && path.equals(loaded.vectorIndexes.get(field))) {
        loaded.segment().discardIndex(field);
      }
      if (!requestedPaths.contains(path)
          && loaded.termFiles.contains(path)
          && request.segment().indexes().stream()
              .noneMatch(index -> index.indexId().equals(IndexId.implicit(field)))) {
        loaded.segment().detachTerms(field);
      }

      if (!requestedPaths.contains(path)
          && !loaded.segment().isVector(field)
          && !loaded.termFiles.contains(path)) {
        loaded.segment().detachScalarIndex(path, loaded.files.removeIndex(path));
      }
    });
    loaded.indexes.keySet().retainAll(requestedPaths);
    loaded.corruptIndexes.retainAll(requestedPaths);
    applyDeltas(loaded, request);
  }

  private void applyDeltas(LoadedSegment loaded, LoadSegment request) {
    for (DeltaLogMeta delta : request.deltas()) {
      if (!loaded.deltas.contains(delta.id())) {
        apply(loaded, read(delta));
        loaded.deltas.add(delta.id());
      }
    }
  }

  private void attachTerms(LoadedSegment loaded, String path, LoadMode requested) {
    FileMode mode = defaults.resolve(DataKind.SCALAR_FIELD, requested);
    MemorySegment object = withPathInErrors(path, () -> loaded.files.openIndex(path, mode));
    MappedFile file =
        withPathInErrors(path, () -> TermFile.open(path, object, loaded.segment().rows()));
    switch (defaults.resolve(DataKind.SCALAR_FIELD, requested, object.byteSize()).warmup()) {
      case SYNC -> file.verify();
      case ASYNC -> loaded.warmUpLater(file::verify);
      case DISABLE -> {}
    }
    loaded.segment().attachTerms(file);
    loaded.termFiles.add(path);
    AtomicBoolean isAttached = new AtomicBoolean(true);
    Consumer<DbException> detach =
        _ -> {
          // A second call could detach the replacement.
          if (isAttached.getAndSet(false)) {
            loaded.segment().detachTerms(file.entry().field());
            loaded.corruptIndexes.add(path);
          }
        };
    loaded.files.onIndexLost(path, detach);
    file.onCorrupt(error -> discard(detach, error));
  }

  private void attach(LoadedSegment loaded, SegmentIndexMeta index, LoadMode requested) {
    String path = index.path();
    FieldId field = index.fieldId();
    SealedSegment segment = loaded.segment();
    if (segment.isVector(field)) {
      FileMode mode = defaults.resolve(DataKind.VECTOR_INDEX, requested);
      MemorySegment file = withPathInErrors(path, () -> loaded.files.openIndex(path, mode));
      // By default, a large index is opened during the load but not warmed up. A remote graph is
      // not even opened.
      WarmupPolicy warmup =
          defaults.resolve(DataKind.VECTOR_INDEX, requested, file.byteSize()).warmup();
      AtomicReference<LazyIndex<VectorIndex>> attached = new AtomicReference<>();
      Function<Column, VectorIndex> decoder =
          vectors ->
              warmup == WarmupPolicy.DISABLE
                  ? VectorIndexFormat.openPaged(
                      path,
                      file,
                      vectors,
                      e -> discard(Objects.requireNonNull(attached.get())::discard, e))
                  : VectorIndexFormat.open(path, file, vectors);
      Supplier<VectorIndex> opener =
          () ->
              segment.openIndex(
                  field, vectors -> withPathInErrors(path, () -> decoder.apply(vectors)));
      boolean isDeferred =
          defaults.resolve(DataKind.VECTOR_INDEX, requested, Long.MAX_VALUE).warmup()
                  == WarmupPolicy.DISABLE
              && VectorIndexFormat.isFetchedWhole(file);
      LazyIndex<VectorIndex> lazy =
          openIndex(loaded, path, isDeferred ? WarmupPolicy.DISABLE : mode.warmup(), opener);
      attached.set(lazy);
      loaded.files.onIndexLost(path, lazy::discard);
      segment.attachIndex(field, lazy);
      String replaced = loaded.vectorIndexes.put(field, path);
      if (replaced != null && !replaced.equals(path)) {
        loaded.indexes.remove(replaced);
        segment.indexReads().retire(loaded.files.removeIndex(replaced));
      }
      if (mode.warmup() == WarmupPolicy.ASYNC) {
        loaded.warmUpLater(() -> segment.index(field)); // This index may be replaced by then.
      }
    } else {
      FileMode mode = defaults.resolve(DataKind.SCALAR_INDEX, requested);
      MemorySegment file = withPathInErrors(path, () -> loaded.files.openIndex(path, mode));
      Supplier<ScalarIndex> opener =
          () -> withPathInErrors(path, () -> ScalarIndexFormat.open(path, file, segment.rows()));
      LazyIndex<ScalarIndex> lazy = openIndex(loaded, path, mode.warmup(), opener);
      loaded.files.onIndexLost(path, lazy::discard);
      segment.attachScalarIndex(path, field, lazy);
      if (mode.warmup() == WarmupPolicy.ASYNC) {
        loaded.warmUpLater(() -> segment.openScalarIndex(path));
      }
    }
  }

  /// Discards an index in which a read has found a corrupt block. Returns an error that makes the
  /// proxy repeat the read, which then scans.
  private static DbException discard(Consumer<DbException> detach, DbException error) {
    detach.accept(error);
    return DbException.withMessageSuffix(
            ErrorCode.SERVICE_UNAVAILABLE, String.valueOf(error.getMessage()))
        .causedBy(error);
  }

  /// Opens an index now if the policy is synchronous.
  private static <T> LazyIndex<T> openIndex(
      LoadedSegment loaded, String path, WarmupPolicy warmup, Supplier<T> opener) {
    Consumer<DbException> onFailure =
        error -> {
          String reason = String.valueOf(error.getMessage());
          LOG.atWarn()
              .addKeyValue("segment", loaded.id())
              .addKeyValue("reason", reason)
              .log("failed to read index, falling back to scans");
          if ((error.code() == ErrorCode.DATA_INTEGRITY
                  || error.code() == ErrorCode.IO_KEY_NOT_FOUND)
              && path.equals(error.objectKey())) {
            loaded.corruptIndexes.add(path);
          }
        };
    Supplier<T> checked =
        () -> {
          Runnable checkCache = loaded.files.watchCache();
          try {
            return opener.get();
          } finally {
            checkCache.run(); // Neither an index nor an error may stem from a damaged cache.
          }
        };
    return warmup == WarmupPolicy.SYNC
        ? LazyIndex.of(checked.get(), onFailure)
        : new LazyIndex<>(checked, onFailure);
  }

  /// Blames corruption on the index at `path`, so that the coordinator discards it. Opening an
  /// index can also find its column corrupt, or fail for a reason that says nothing about the file,
  /// such as an unsupported format version.
  private static <T> T withPathInErrors(String path, Supplier<T> open) {
    try {
      return open.get();
    } catch (DbException e) {
      if (e.objectKey() != null) {
        throw e;
      }
      DbException named = e.inContext("object " + path);
      throw isCorruption(e) ? named.withObjectKey(path) : named;
    } catch (InternalError e) {
      throw unreadable(path, e);
    }
  }

  private DeltaLog read(DeltaLogMeta meta) {
    DeltaLog existing = deltas.getIfPresent(meta.path());
    if (existing == null) {
      existing =
          store instanceof CachedObjectStore cached ? readCached(cached, meta) : read(store, meta);
      deltas.put(meta.path(), existing);
    }
    return existing;
  }

  private static DeltaLog read(ObjectReader reader, DeltaLogMeta meta) {
    DeltaLog log = DeltaLog.read(reader, meta.path());
    log.checkMatches(meta.path(), meta.summary());
    return log;
  }

  private static DeltaLog readCached(CachedObjectStore cached, DeltaLogMeta meta) {
    String version = meta.entries() + " " + meta.minTs().value() + " " + meta.maxTs().value();
    CacheSession session = cached.cache().session(version, Runnable::run);
    try {
      return read(session, meta);
    } catch (DbException e) {
      if (isCorruption(e)) {
        session.discard(meta.path());
      }
      throw e;
    }
  }

  /// Applies the deletes of `log` that cover the segment's partition.
  private static void apply(LoadedSegment loaded, DeltaLog log) {
    long partition = loaded.partition().value();
    int[] matching = new int[log.ticks().length];
    int n = 0;
    for (int i = 0; i < matching.length; i++) {
      long deletePartition = log.partitions()[i];
      if (deletePartition == DeltaLog.ALL_PARTITIONS || deletePartition == partition) {
        matching[n++] = i;
      }
    }
    if (n == matching.length) {
      loaded.segment().applyDeletes(log.keys(), log.ticks());
      return;
    }
    int[] selected = Arrays.copyOf(matching, n);
    long[] ticks = new long[n];
    for (int i = 0; i < n; i++) {
      ticks[i] = log.ticks()[selected[i]];
    }
    loaded.segment().applyDeletes(log.keys().take(selected), ticks);
  }
}
