package io.elanus.engine.index.vector.cluster;

import io.elanus.base.error.Invariant;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseSections;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Stores a [ClusteredIndex] as kind 13 if it has its own lists, and as kind 14 if they are shared.
/// The norms and the outliers are stored by [DenseSections]. docs/internals/format/index-files.md
/// specifies the header parameters and the sections.
public final class ClusteredCodec implements IndexCodec {
  private static final int OWN_KIND = 13;
  private static final int SHARED_KIND = 14;

  private static final int PARAM_LISTS = 0;
  private static final int PARAM_GROUPS = 1;
  private static final int PARAM_IS_RABITQ = 2;
  private static final int PARAM_STAND_IN = 3;
  private static final int PARAM_SECOND_GROUPS = 4;
  private static final int PARAM_NLIST = 5;

  private static final int SPACE = 60;
  private static final int CODES = 61;
  private static final int CENTROIDS = 64;
  private static final int LISTS = 65;
  private static final int ROW_IDS = 66;
  private static final int POSITIONS = 67;
  private static final int CODEBOOK = 68;
  private static final int STARTS = 69;
  private static final int SECOND_CODES = 70;
  private static final int SECOND_ROW_IDS = 71;
  private static final int SECOND_LISTS = 72;

  private static final int GROUP = RaBitQKernels.GROUP;
  private static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  /// The types that codes stand in for, by their persistent id less one: append only.
  private static final List<IndexType> STAND_INS =
      List.of(
          IndexType.HNSW,
          IndexType.HNSW_SQ,
          IndexType.HNSW_PQ,
          IndexType.HNSW_PRQ,
          IndexType.DISKANN,
          IndexType.IVF_FLAT,
          IndexType.IVF_SQ8,
          IndexType.IVF_PQ,
          IndexType.SCANN,
          IndexType.IVF_RABITQ);

  ClusteredCodec() {}

  @Override
  public boolean reads(int kind) {
    return kind == OWN_KIND || kind == SHARED_KIND;
  }

  @Override
  public IndexFileWriter encode(VectorIndex built) {
    ClusteredIndex index = (ClusteredIndex) built;
    ClusteredIndex.Named named = index.named();
    InvertedLists lists = index.lists();
    CodeLists first = lists.first();
    CodeLists second = lists.second();
    int standIn = named.isBuilt() ? 0 : 1 + STAND_INS.indexOf(named.type());
    Invariant.check(named.isBuilt() || standIn > 0, "%s has no persistent id", named.type());
    IndexFileWriter file =
        new IndexFileWriter(
            index,
            lists.isShared() ? SHARED_KIND : OWN_KIND,
            lists.count(),
            first.groups(),
            named.isBuilt() && named.type() == IndexType.IVF_RABITQ ? 1 : 0,
            standIn,
            second == null ? 0 : second.groups(),
            named.isBuilt() ? 0 : named.nlist());
    DenseSections.writeRows(index.vectorRows(), file);
    file.addSection(SPACE, lists.space().toStored());
    if (lists.isShared()) {
      file.addSection(STARTS, storedStarts(lists));
    } else {
      writeOwnLists(lists, file);
    }
    file.addPagedSection(CODES, first.codes());
    file.addSection(ROW_IDS, first.rowIds().unverified());
    file.addSection(POSITIONS, lists.positions().memory());
    if (lists.isShared()) {
      file.addPagedSection(CODEBOOK, PagedMemory.of(stored(lists.codebook())));
    }
    if (second != null) {
      file.addPagedSection(SECOND_CODES, second.codes());
      file.addPagedSection(SECOND_ROW_IDS, second.rowIds());
    }
    return file;
  }

  private static void writeOwnLists(InvertedLists lists, IndexFileWriter file) {
    Centroids centroids = lists.codebook().centroids();
    file.addSection(CENTROIDS, centroids.points());
    file.addSection(LISTS, centroids.storedTable(list -> lists.first().start(list + 1) / GROUP));
    CodeLists second = lists.second();
    if (second != null) {
      IntArray starts = new IntArray(NativeMemory.allocate(4L * lists.count()));
      for (int list = 0; list < starts.length(); list++) {
        starts.set(list, second.firstGroup(list));
      }
      file.addSection(SECOND_LISTS, starts.memory());
    }
  }

  private static MemorySegment storedStarts(InvertedLists lists) {
    MemorySegment stored = NativeMemory.allocate(startsBytes(lists.count()));
    stored.set(LONG, 0, lists.fingerprint());
    IntArray ends = new IntArray(stored.asSlice(Long.BYTES));
    CodeLists second = lists.second();
    for (int list = 0; list < lists.count(); list++) {
      ends.set(list, lists.first().start(list + 1));
      ends.set(lists.count() + list, second == null ? 0 : second.start(list + 1));
    }
    return stored;
  }

  private static long startsBytes(int lists) {
    return Long.BYTES + 2L * Integer.BYTES * lists;
  }

  private static MemorySegment stored(Codebook codebook) {
    MemorySegment points = codebook.centroids().points();
    MemorySegment table = codebook.centroids().storedTable(codebook::trainedRows);
    MemorySegment stored =
        NativeMemory.allocate(codebookBytes(codebook.count(), codebook.space(), codebook.metric()));
    stored.copyFrom(points).asSlice(points.byteSize()).copyFrom(table);
    float[] lengths = codebook.lengths();
    if (lengths != null) {
      long offset = points.byteSize() + table.byteSize();
      MemorySegment.copy(lengths, 0, stored, FLOAT, offset, lengths.length);
    }
    return stored;
  }

  private static long codebookBytes(long lists, RaBitQSpace space, MetricType metric) {
    return lists
        * (space.dim() + Centroids.ENTRY_BYTES + (metric == MetricType.IP ? Float.BYTES : 0));
  }

  /// Returns the checksums of a codebook's stored form, which are never [InvertedLists#OWN].
  static long fingerprintOf(Codebook codebook) {
    int ofSpace = Crc32c.of(codebook.space().toStored());
    return (long) Crc32c.of(stored(codebook)) << Integer.SIZE | Integer.toUnsignedLong(ofSpace) | 1;
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    VectorRows rows = DenseSections.readRows(file);
    int standIn = file.param(PARAM_STAND_IN);
    if (rows.isBinary() || standIn < 0 || standIn > STAND_INS.size()) {
      throw file.unsupportedKind();
    }
    IndexType own = file.param(PARAM_IS_RABITQ) == 0 ? IndexType.AUTOINDEX : IndexType.IVF_RABITQ;
    ClusteredIndex.Named named =
        new ClusteredIndex.Named(
            standIn == 0 ? own : STAND_INS.get(standIn - 1),
            file.param(PARAM_NLIST),
            /* isBuilt= */ standIn == 0);
    return new ClusteredIndex(
        named, rows, file.kind() == SHARED_KIND ? readShared(file) : readOwn(file));
  }

  /// Opens the shared lists of a file, which needs no vectors.
  ///
  /// @return null if it has its own lists, or none
  /// @throws io.elanus.base.error.DbException as [#decode] does
  public static @Nullable InvertedLists openShared(IndexFileReader file) {
    return file.kind() == SHARED_KIND ? readShared(file) : null;
  }

  private static RaBitQSpace readSpace(IndexFileReader file) {
    int dim = file.dim();
    return RaBitQSpace.fromStored(file.section(SPACE, RaBitQSpace.storedBytes(dim)), dim);
  }

  private static InvertedLists readOwn(IndexFileReader file) {
    RaBitQSpace space = readSpace(file);
    int lists = file.param(PARAM_LISTS);
    Centroids centroids =
        Centroids.open(
            file.section(CENTROIDS, (long) lists * space.dim()),
            file.section(LISTS, (long) lists * Centroids.ENTRY_BYTES),
            space.dim());
    int secondGroups = file.param(PARAM_SECOND_GROUPS);
    IntArray seconds =
        new IntArray(
            secondGroups == 0
                ? MemorySegment.NULL
                : file.section(SECOND_LISTS, (long) lists * Integer.BYTES));
    InvertedLists.Copies copies =
        readCopies(
            file,
            space,
            list -> GROUP * centroids.storedCount(list),
            list -> GROUP * (list + 1 < lists ? seconds.get(list + 1) : secondGroups));
    int[] sizes = IntStream.range(0, lists).map(copies.first()::sizeOf).toArray();
    Codebook codebook = new Codebook(file.metric(), space, centroids, sizes, /* lengths= */ null);
    return new InvertedLists(InvertedLists.OWN, space, () -> codebook, copies);
  }

  private static InvertedLists readShared(IndexFileReader file) {
    RaBitQSpace space = readSpace(file);
    int lists = file.param(PARAM_LISTS);
    MemorySegment starts = file.section(STARTS, startsBytes(lists));
    IntArray ends = new IntArray(starts.asSlice(Long.BYTES));
    MetricType metric = file.metric();
    PagedMemory codebook = file.pagedSection(CODEBOOK, codebookBytes(lists, space, metric));
    return new InvertedLists(
        starts.get(LONG, 0),
        space,
        () -> readCodebook(codebook.verifyAll(), lists, space, metric),
        readCopies(file, space, ends::get, list -> ends.get(lists + list)));
  }

  private static Codebook readCodebook(
      MemorySegment stored, int lists, RaBitQSpace space, MetricType metric) {
    MemorySegment points = stored.asSlice(0, (long) lists * space.dim());
    MemorySegment table = stored.asSlice(points.byteSize(), (long) lists * Centroids.ENTRY_BYTES);
    Centroids centroids = Centroids.open(points, table, space.dim());
    int[] trainedRows = IntStream.range(0, lists).map(centroids::storedCount).toArray();
    float[] lengths =
        metric == MetricType.IP
            ? stored.asSlice(points.byteSize() + table.byteSize()).toArray(FLOAT)
            : null;
    return new Codebook(metric, space, centroids, trainedRows, lengths);
  }

  /// Opens the codes, given the position after each list among the first and the second copies.
  private static InvertedLists.Copies readCopies(
      IndexFileReader file,
      RaBitQSpace space,
      IntUnaryOperator firstEnds,
      IntUnaryOperator secondEnds) {
    int groupBytes = space.groupBytes();
    long groups = file.param(PARAM_GROUPS);
    PagedMemory rowIds = PagedMemory.of(file.section(ROW_IDS, groups * CodeLists.GROUP_ID_BYTES));
    rowIds.verifyAll(); // Reads nothing, but spares each search the checks of remote memory.
    CodeLists first =
        new CodeLists(
            startsOf(file, firstEnds),
            groupBytes,
            file.pagedSection(CODES, groups * groupBytes),
            rowIds);
    IntArray positions = new IntArray(file.section(POSITIONS, (long) file.rows() * Integer.BYTES));
    long secondGroups = file.param(PARAM_SECOND_GROUPS);
    CodeLists second =
        secondGroups == 0
            ? null
            : new CodeLists(
                startsOf(file, secondEnds),
                groupBytes,
                file.pagedSection(SECOND_CODES, secondGroups * groupBytes),
                file.pagedSection(SECOND_ROW_IDS, secondGroups * CodeLists.GROUP_ID_BYTES));
    return new InvertedLists.Copies(first, positions, second);
  }

  private static int[] startsOf(IndexFileReader file, IntUnaryOperator ends) {
    int[] starts = new int[file.param(PARAM_LISTS) + 1];
    Arrays.setAll(starts, list -> list == 0 ? 0 : ends.applyAsInt(list - 1));
    return starts;
  }
}
