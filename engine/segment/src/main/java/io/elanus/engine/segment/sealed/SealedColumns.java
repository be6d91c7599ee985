package io.elanus.engine.segment.sealed;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.segment.format.MappedFile;
import io.elanus.engine.segment.format.SegmentFormat;
import io.elanus.engine.segment.format.SegmentManifest;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.ShreddedFile;
import io.elanus.engine.segment.format.SortedKeyIndex;
import io.elanus.engine.segment.format.TermFile;
import io.elanus.engine.segment.format.ZoneMap;
import io.elanus.engine.segment.memory.FunctionBackfill;
import io.elanus.engine.segment.memory.GrowingColumn;
import io.elanus.engine.segment.memory.SegmentArena;
import io.elanus.engine.segment.memory.ShreddedPaths;
import io.elanus.engine.text.terms.PackedTerms;
import io.elanus.engine.text.terms.TermIndex;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Owns the files and the memory of a sealed segment, and opens its columns, zone maps, key index
/// and term indexes lazily.
///
/// Thread-safe.
final class SealedColumns {
  private final SegmentManifest manifest;
  private final SegmentMemory memory;
  private final SegmentArena arena;
  private final Map<FieldId, MappedFile> files = new TreeMap<>();
  private final MappedFile keysFile;
  private final FunctionBackfill backfill;
  private final Map<FieldId, Column> columns = new ConcurrentHashMap<>();
  private final Map<FieldId, ZoneMap> zones = new ConcurrentHashMap<>();
  private final Map<FieldId, TermIndex> terms = new ConcurrentHashMap<>();
  private final Map<FieldId, MappedFile> termFiles = new ConcurrentHashMap<>();
  private final Map<FieldId, ShreddedJson> shreddedFiles = new ConcurrentHashMap<>();
  private final Map<FieldId, ShreddedPaths> shreddedPaths = new ConcurrentHashMap<>();
  private volatile @Nullable SortedKeyIndex keyIndex;
  private volatile @Nullable Column timestamps;

  /// The result of [#minSourceTimeMs], or 0 until it is known.
  private volatile long minSourceTimeMs;

  /// Opens every file of the manifest and checks its size and header.
  SealedColumns(String path, SegmentManifest manifest, SegmentMemory memory) {
    this.manifest = manifest;
    this.memory = memory;
    MappedFile keys = null;
    for (MappedFile file : MappedFile.openAll(memory, path, manifest)) {
      SegmentManifest.FileEntry entry = file.entry();
      if (entry.name().equals(SegmentFormat.KEYS)) {
        keys = file;
      } else {
        files.put(entry.field(), file);
      }
    }
    if (keys == null
        || !(manifest.hasUniformTimestamps() || files.containsKey(CollectionSchema.TIMESTAMP))) {
      throw SegmentManifest.corrupt(path, "the manifest lists no key file or no timestamp column");
    }
    this.keysFile = keys;
    this.arena = new SegmentArena(memory.budget());
    this.backfill = new FunctionBackfill(this::inputsOf, arena, memory.cancellation());
    arena.addColumns(manifest.files().size());
  }

  /// Frees all memory. No reader may be active.
  void close() {
    arena.close();
    memory.close();
  }

  /// Returns an allocator whose memory is freed by [#close].
  SegmentArena allocator() {
    return arena;
  }

  int rows() {
    return manifest.rows();
  }

  long sizeBytes() {
    long total = manifest.sizeBytes() + backfill.sizeBytes();
    for (TermIndex index : terms.values()) {
      total += index.sizeBytes();
    }
    for (ShreddedJson shredded : shreddedFiles.values()) {
      total += shredded.sizeBytes();
    }
    return total;
  }

  void updateSchema(CollectionSchema schema) {
    backfill.register(schema, files::containsKey);
  }

  /// Returns the term index of a field. If no term file is attached, the terms are computed in
  /// memory on demand.
  TermIndex terms(FieldId id) {
    return terms.computeIfAbsent(id, this::openTerms);
  }

  private TermIndex openTerms(FieldId id) {
    MappedFile file = termFiles.get(id);
    return file == null
        ? TermIndex.allocatingFrom(arena, rows())
        : new TermIndex(rows(), block -> TermFile.read(file, block));
  }

  /// Implements [io.elanus.engine.expr.source.ColumnSource#shredded]. If no file is attached, paths
  /// are shredded in memory on demand.
  @Nullable ShreddedJson shredded(FieldId id, List<String> path, int row, int wantedRows) {
    ShreddedJson stored = shreddedFiles.get(id);
    return stored != null
        ? stored
        : shreddedPaths
            .computeIfAbsent(id, _ -> new ShreddedPaths(arena))
            .get(columnOrFail(id), path, row, wantedRows);
  }

  void attachTerms(MappedFile file) {
    ShreddedJson shredded = ShreddedFile.read(file, rows());
    if (shredded != null) {
      shreddedFiles.put(file.entry().field(), shredded);
      shreddedPaths.values().forEach(ShreddedPaths::clear);
    }
    // Term files keep the analyzer version in the dimension field.
    if (file.entry().dim() == PackedTerms.VERSION) {
      termFiles.put(file.entry().field(), file);
      terms.remove(file.entry().field());
    }
  }

  void detachTerms(FieldId field) {
    shreddedFiles.remove(field);
    termFiles.remove(field);
    terms.remove(field);
  }

  /// Forgets what reads have computed from the files. Its memory is freed by [#close].
  void discardDerived() {
    terms.clear();
    shreddedPaths.values().forEach(ShreddedPaths::clear);
    backfill.discard();
    minSourceTimeMs = 0;
  }

  Stream<MappedFile> allFiles() {
    return Stream.concat(Stream.of(keysFile), files.values().stream());
  }

  boolean isVector(FieldId field) {
    MappedFile file = files.get(field);
    return file != null && DataType.ofNumber(file.entry().type()).isVector();
  }

  /// Returns the stored or backfilled column of a field, or null if there is neither.
  @Nullable Column column(FieldId field) {
    Column cached = columns.get(field);
    if (cached != null) {
      return cached;
    }
    MappedFile file = files.get(field);
    if (file != null) {
      // Opening may wait for the object store, so it must not hold a lock of the map.
      Column opened = open(file);
      return Objects.requireNonNullElse(columns.putIfAbsent(field, opened), opened);
    }
    GrowingColumn computed = backfill.column(field);
    return computed == null ? null : computed.view(rows());
  }

  /// Returns all columns except those of system fields.
  ColumnBatch toBatch() {
    Map<FieldId, Column> all = new TreeMap<>();
    for (FieldId id : files.keySet()) {
      if (!id.equals(CollectionSchema.TIMESTAMP) && !id.equals(CollectionSchema.SOURCE_TIME.id())) {
        all.put(id, columnOrFail(id));
      }
    }
    backfill.fields().forEach(id -> all.put(id, columnOrFail(id)));
    return new ColumnBatch(rows(), all);
  }

  Column columnOrFail(FieldId field) {
    Column column = column(field);
    Invariant.check(column != null, "segment has no field %s", field);
    return Objects.requireNonNull(column);
  }

  long rowTsAt(int row) {
    return manifest.hasUniformTimestamps() ? manifest.minTs().value() : timestamps().longAt(row);
  }

  /// Returns the [CollectionSchema#SOURCE_TIME] by row, or null if no row was replicated.
  @Nullable IntToLongFunction sourceTimes() {
    if (manifest.sourceTimeMs() != 0) {
      return _ -> manifest.sourceTimeMs();
    }
    FieldId field = CollectionSchema.SOURCE_TIME.id();
    return files.containsKey(field) ? columnOrFail(field)::longAt : null;
  }

  /// Returns the earliest source time of a replicated row, or `Long.MAX_VALUE` if there is none.
  long minSourceTimeMs() {
    long earliest = minSourceTimeMs;
    if (earliest == 0) {
      IntToLongFunction times = sourceTimes();
      earliest =
          times == null
              ? Long.MAX_VALUE
              : IntStream.range(0, rows())
                  .mapToLong(times)
                  .filter(time -> time != 0)
                  .min()
                  .orElse(Long.MAX_VALUE);
      minSourceTimeMs = earliest;
    }
    return earliest;
  }

  private Column timestamps() {
    Column cached = timestamps;
    if (cached == null) {
      cached = columnOrFail(CollectionSchema.TIMESTAMP);
      timestamps = cached;
    }
    return cached;
  }

  @Nullable ZoneMap zonesOf(FieldId field) {
    ZoneMap cached = zones.get(field);
    if (cached != null) {
      return cached;
    }
    MappedFile file = files.get(field);
    if (file == null || !file.entry().has(SegmentManifest.ZONES)) {
      return null;
    }
    Runnable checkCache = memory.watchCache();
    memory.repair();
    ZoneMap copied = new ZoneMap(file.copyOf(SegmentManifest.ZONES), zoneCount());
    checkCache.run();
    zones.put(field, copied);
    return copied;
  }

  int zoneCount() {
    return (rows() + SegmentFormat.ZONE_ROWS - 1) / SegmentFormat.ZONE_ROWS;
  }

  /// Returns the key index, in which the rows of each key are in timestamp order.
  SortedKeyIndex keyIndex() {
    SortedKeyIndex cached = keyIndex;
    return cached == null ? openKeyIndex() : cached;
  }

  private synchronized SortedKeyIndex openKeyIndex() {
    SortedKeyIndex index = keyIndex;
    if (index != null) {
      return index;
    }
    // In the key file, OFFSETS holds the rows in key order, and DATA the sorted INT64 keys.
    var rows = keysFile.sectionOrFail(SegmentManifest.OFFSETS);
    var sorted = keysFile.section(SegmentManifest.DATA);
    index =
        sorted == null
            ? SortedKeyIndex.ofStrings(columnOrFail(manifest.keyField()), rows)
            : SortedKeyIndex.ofLongs(sorted, rows, rows());
    if (!manifest.hasUniformTimestamps() && !index.isInTimestampOrder(this::rowTsAt)) {
      try (Workspace scratch =
          Workspace.open(memory.budget(), "a key index", memory.cancellation())) {
        index = index.inTimestampOrder(this::rowTsAt, arena, scratch);
      }
    }
    keyIndex = index;
    return index;
  }

  private Column open(MappedFile file) {
    SegmentManifest.FileEntry entry = file.entry();
    var type = DataType.ofNumber(entry.type());
    var data = file.pagesOf(SegmentManifest.DATA);
    var validity = file.section(SegmentManifest.VALIDITY);
    var offsets = type.isVariableWidth() ? file.sectionOrFail(SegmentManifest.OFFSETS) : null;
    Column column = Column.stored(type, entry.dim(), rows(), data, offsets, validity);
    if (data.unverified().byteSize() != column.dataOffsetAt(rows())) {
      throw file.corrupt("data section has the wrong length");
    }
    return column;
  }

  private List<ColumnBatch> inputsOf(List<FieldSchema> inputs) {
    Map<FieldId, Column> stored = new TreeMap<>();
    for (FieldSchema input : inputs) {
      if (files.containsKey(input.id())) {
        stored.put(input.id(), columnOrFail(input.id()));
      }
    }
    return List.of(new ColumnBatch(rows(), stored));
  }
}
