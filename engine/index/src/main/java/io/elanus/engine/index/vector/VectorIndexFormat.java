package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.error.Invariant;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.kernel.PageAdvice;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.Quantizer;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// A vector index as one immutable block of bytes, searchable where it is mapped. The raw vectors
/// stay in the segment's column.
///
/// Version 6, all little-endian; what an older version knew is still written as that version:
///
/// | offset | bytes | content |
/// | --- | --- | --- |
/// | 0 | 8 | `ELANVIDX` |
/// | 8 | 4 | version; 1, or 2 for kinds from 6 on, 3 for kind 9, 4 for kind 10, 5 for kind 11, 6 over lists |
/// | 12 | 4 | kind: 1 FLAT, 2 HNSW, 3 IVF_FLAT, 4 HNSW with codes, 5 sparse without guides (postings are built anew), 6 HNSW walked by codes, 7 IVF with codes, 8 DISKANN, 9 IVF with codes in groups, 10 MinHash, 11 sparse |
/// | 16 | 2 | metric: 1 L2, 2 IP, 3 COSINE, 4 HAMMING, 5 JACCARD, 6 SUBSTRUCTURE, 7 SUPERSTRUCTURE, 8 BM25, 9 MHJACCARD |
/// | 18 | 2 | over lists of vectors the number of their [io.elanus.base.schema.DataType], else 0 |
/// | 20 | 4 | dim, 0 for sparse |
/// | 24 | 4 | rows; over lists the vectors in all of them |
/// | 28 | 24 | six int32 of the kind; HNSW: M, efConstruction, upper rows, highest level, entry slot (-1 without upper rows), dimensions a sub-space (0 without codes); IVF_FLAT: nlist, then 0; sparse: terms, postings, length of the guides, then 0; MinHash: bands, bytes of a number, then 0; FLAT: 0 |
/// | 52 | 4 | `n`, number of sections |
/// | 56 | 24 `n` | per section: int32 id, int32 CRC32C of its bytes, int64 offset, int64 length |
/// | 56 + 24 `n` | 4 | CRC32C of everything before |
///
/// Sections begin at multiples of 64, in the order of the table, with zeros between.
///
/// | id | section | kinds | layout |
/// | --- | --- | --- | --- |
/// | 1 | inverse norms, COSINE only | all | `rows` float32, 0 for a zero row |
/// | 10 | links of level 0 | HNSW | see [HnswGraph] |
/// | 11 | upper rows | HNSW, with codes too | |
/// | 12 | upper starts | HNSW, with codes too | |
/// | 13 | upper links | HNSW, with codes too | |
/// | 14 | blocks of links and codes | HNSW with codes | see [NeighbourCodes] |
/// | 15 | codebooks | HNSW with codes | |
/// | 16 | blocks of links and vectors | DISKANN | see [DiskNodeBlocks] |
/// | 20 | centroids | IVF_FLAT | see [IvfLists] |
/// | 21 | list starts | IVF_FLAT | |
/// | 22 | row ids | IVF_FLAT | |
/// | 23 | vectors in list order | IVF_FLAT | |
/// | 30 to 36 | terms, starts, rows, values, guide starts, guides, lengths | sparse | see [SparsePostings] |
/// | 40 | coding | 6 to 9 | eight int32: place of the index type in [#CODED] and of the code in [#CODES_OF], parts, bits, stages, 1 if refined, 0, 0 |
/// | 41 | trained numbers | 6 to 9 | float32, see [io.elanus.engine.index.vector.quantize.Quantizer] |
/// | 42 | codes | 6 to 9 | see [RowMajorVectors], for kind 9 [FastScanVectors] |
/// | 50 | entries | MinHash | see [MinHashIndex] |
///
/// Every checksum is verified when an index is opened. Whatever doesn't fit (bytes, lengths, a kind
/// unknown to this build, or the column's shape) is error 1009, data integrity. A newer version is
/// error 3000, unsupported; the place of the version, the number of sections, the size of the
/// header and its checksum stay as they are in every version, so that it is told from damage. Both
/// errors name the object.
///
/// Thread-safe: stateless.
public final class VectorIndexFormat {
  private static final long MAGIC = 0x58444956_4E414C45L;
  private static final int VERSION = 6;
  private static final int FIXED_BYTES = 56;
  private static final int ENTRY_BYTES = 24;
  private static final int MAX_SECTIONS = 16;
  private static final int ALIGNMENT = 64;
  private static final int CHUNK_BYTES = 1 << 24;
  private static final int KIND_PARAMS = 6;

  private static final int NORMS = 1;
  private static final int LINKS_0 = 10;
  private static final int UPPER_ROWS = 11;
  private static final int UPPER_STARTS = 12;
  private static final int UPPER_LINKS = 13;
  private static final int BLOCKS = 14;
  private static final int CODEBOOKS = 15;
  private static final int NODES = 16;
  private static final int CENTROIDS = 20;
  private static final int LIST_STARTS = 21;
  private static final int ROW_IDS = 22;
  private static final int LIST_VECTORS = 23;

  /// The first of [SparsePostings#SECTION_COUNT].
  private static final int POSTINGS = 30;

  private static final int CODING = 40;
  private static final int TRAINED = 41;
  private static final int CODES = 42;
  private static final int CODING_INTS = 8;
  private static final int BAND_ENTRIES = 50;

  private static final int FLAT = 1;
  private static final int HNSW = 2;
  private static final int IVF_FLAT = 3;
  private static final int CODED_HNSW = 4;
  private static final int SPARSE_UNGUIDED = 5;
  private static final int WALKED_BY_CODES = 6;
  private static final int IVF_CODES = 7;
  private static final int DISKANN = 8;
  private static final int IVF_GROUPS = 9;
  private static final int MINHASH = 10;
  private static final int SPARSE = 11;

  /// Types with a coding, in the order of their numbers, which start at 0.
  private static final List<IndexType> CODED =
      List.of(
          IndexType.IVF_SQ8,
          IndexType.IVF_PQ,
          IndexType.IVF_RABITQ,
          IndexType.SCANN,
          IndexType.HNSW_SQ,
          IndexType.HNSW_PQ,
          IndexType.HNSW_PRQ,
          IndexType.DISKANN);

  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private VectorIndexFormat() {}

  /// In the order of their numbers, which start at 1.
  private static final List<MetricType> METRICS =
      List.of(
          MetricType.L2,
          MetricType.IP,
          MetricType.COSINE,
          MetricType.HAMMING,
          MetricType.JACCARD,
          MetricType.SUBSTRUCTURE,
          MetricType.SUPERSTRUCTURE,
          MetricType.BM25,
          MetricType.MHJACCARD);

  /// Kinds of code, in the order of their numbers, which start at 0.
  private static final List<Quantization.Kind> CODES_OF =
      List.of(
          Quantization.Kind.SQ4U,
          Quantization.Kind.SQ6,
          Quantization.Kind.SQ8,
          Quantization.Kind.FP16,
          Quantization.Kind.BF16,
          Quantization.Kind.PQ,
          Quantization.Kind.RABITQ);

  private record Section(int id, MemorySegment bytes) {}

  /// An index taken apart: kind, the kind's parameters and its sections.
  private record Parts(int kind, int[] params, VectorIndex index, List<Section> sections) {}

  private static Parts partsOf(VectorIndex index) {
    return switch (index) {
      case FlatIndex flat ->
          new Parts(FLAT, new int[KIND_PARAMS], flat, sections(flat.vectorRows()));
      case HnswIndex hnsw -> {
        HnswGraph g = hnsw.graph();
        List<Section> sections = sections(hnsw.vectorRows());
        NeighbourCodes codes = hnsw.neighbourCodes();
        boolean isOnDisk = hnsw.type() == IndexType.DISKANN;
        int links = codes == null ? LINKS_0 : BLOCKS;
        sections.add(new Section(isOnDisk ? NODES : links, g.links0));
        sections.add(new Section(UPPER_ROWS, g.upperRows));
        sections.add(new Section(UPPER_STARTS, g.upperStarts));
        sections.add(new Section(UPPER_LINKS, g.upperLinks));
        int subDim = 0;
        if (codes != null) {
          sections.add(new Section(CODEBOOKS, codes.codebooks));
          subDim = codes.subDim;
        }
        int[] params = {g.m, g.efConstruction, g.upperCount, g.maxLevel, g.entrySlot, subDim};
        int kind = codes == null ? HNSW : CODED_HNSW;
        if (hnsw.quantized() != null) {
          addCodes(hnsw.quantized(), sections);
          kind = isOnDisk ? DISKANN : WALKED_BY_CODES;
        }
        yield new Parts(kind, params, hnsw, sections);
      }
      case IvfIndex ivf -> {
        IvfLists lists = ivf.lists();
        List<Section> sections = sections(ivf.vectorRows());
        sections.add(new Section(CENTROIDS, lists.centroids));
        sections.add(new Section(LIST_STARTS, lists.starts));
        sections.add(new Section(ROW_IDS, lists.rowIds));
        sections.add(new Section(LIST_VECTORS, lists.vectors));
        int[] params = {lists.nlist, 0, 0, 0, 0, 0};
        int kind = IVF_FLAT;
        if (ivf.codes() != null) {
          addCodes(ivf.codes(), sections);
          kind = ivf.codes() instanceof FastScanVectors ? IVF_GROUPS : IVF_CODES;
        }
        yield new Parts(kind, params, ivf, sections);
      }
      case SparseIndex sparse -> {
        SparsePostings postings = sparse.postings();
        List<Section> sections = new ArrayList<>();
        for (int i = 0; i < SparsePostings.SECTION_COUNT; i++) {
          sections.add(new Section(POSTINGS + i, postings.sections[i]));
        }
        int[] params = {
          postings.termCount, postings.postingCount(), postings.skipDataLength(), 0, 0, 0
        };
        yield new Parts(SPARSE, params, sparse, sections);
      }
      case MinHashIndex minHash -> {
        int[] params = {minHash.params.bandCount(), minHash.params.elementBytes(), 0, 0, 0, 0};
        MemorySegment entries = Objects.requireNonNull(minHash.entries);
        yield new Parts(MINHASH, params, minHash, List.of(new Section(BAND_ENTRIES, entries)));
      }
    };
  }

  private static List<Section> sections(VectorRows rows) {
    List<Section> sections = new ArrayList<>();
    MemorySegment norms = rows.norms();
    if (norms != null) {
      sections.add(new Section(NORMS, norms));
    }
    return sections;
  }

  private static void addCodes(QuantizedVectors codes, List<Section> sections) {
    Quantization quantization = codes.quantization;
    int[] values = {
      CODED.indexOf(codes.type),
      CODES_OF.indexOf(quantization.kind()),
      quantization.subspaces(),
      quantization.bits(),
      quantization.stages(),
      quantization.isRefined() ? 1 : 0
    };
    MemorySegment ints = VectorRows.allocate(4L * CODING_INTS);
    for (int i = 0; i < values.length; i++) {
      ints.set(INT, 4L * i, values[i]);
    }
    MemorySegment numbers = codes.quantizer.parameters();
    if (!numbers.isNative()) {
      numbers = VectorRows.allocate(numbers.byteSize()).copyFrom(numbers);
    }
    sections.add(new Section(CODING, ints));
    sections.add(new Section(TRAINED, numbers));
    sections.add(new Section(CODES, codes.codes));
  }

  private static long aligned(long offset) {
    return (offset + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
  }

  private static int headerBytes(int sections) {
    return FIXED_BYTES + ENTRY_BYTES * sections + 4;
  }

  /// Bytes that [#write] will write.
  public static long sizeBytes(VectorIndex index) {
    List<Section> sections = partsOf(index).sections();
    long offset = headerBytes(sections.size());
    for (Section section : sections) {
      offset = aligned(offset) + section.bytes().byteSize();
    }
    return offset;
  }

  public static void write(VectorIndex index, OutputStream to) throws IOException {
    write(index, Channels.newChannel(to));
  }

  /// As below, for an index over a column of vectors.
  public static void write(VectorIndex index, WritableByteChannel to) throws IOException {
    write(index, false, to);
  }

  /// Writes the whole block from the channel's position on; doesn't close it. `isEmbeddingList`
  /// says that the index is about the vectors in the lists of a column.
  public static void write(VectorIndex index, boolean isEmbeddingList, WritableByteChannel to)
      throws IOException {
    Parts parts = partsOf(index);
    ByteBuffer header = header(parts, isEmbeddingList ? index.vectors().type().number() : 0);
    long offset = header.remaining();
    writeFully(to, header);
    for (Section section : parts.sections()) {
      int pad = (int) (aligned(offset) - offset);
      writeFully(to, ByteBuffer.allocate(pad));
      MemorySegment bytes = section.bytes();
      for (long at = 0; at < bytes.byteSize(); at += CHUNK_BYTES) {
        long length = Math.min(CHUNK_BYTES, bytes.byteSize() - at);
        writeFully(to, bytes.asSlice(at, length).asByteBuffer());
      }
      offset += pad + bytes.byteSize();
    }
  }

  private static void writeFully(WritableByteChannel to, ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      to.write(bytes);
    }
  }

  private static ByteBuffer header(Parts parts, int listed) {
    List<Section> sections = parts.sections();
    int size = headerBytes(sections.size());
    ByteBuffer header = ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
    header.putLong(MAGIC).putInt(listed == 0 ? versionOf(parts.kind()) : VERSION);
    header.putInt(parts.kind()).putInt(metricNumber(parts.index().metric()) | listed << 16);
    header.putInt(parts.index().dim()).putInt(parts.index().rows());
    for (int param : parts.params()) {
      header.putInt(param);
    }
    header.putInt(sections.size());
    long offset = size;
    for (Section section : sections) {
      offset = aligned(offset);
      header.putInt(section.id()).putInt(checksum(section.bytes()));
      header.putLong(offset).putLong(section.bytes().byteSize());
      offset += section.bytes().byteSize();
    }
    CRC32C crc = new CRC32C();
    crc.update(header.array(), 0, header.position());
    header.putInt((int) crc.getValue());
    return header.flip();
  }

  /// The first version that knew the kind.
  private static int versionOf(int kind) {
    return switch (kind) {
      case SPARSE -> 5;
      case MINHASH -> 4;
      case IVF_GROUPS -> 3;
      default -> kind < WALKED_BY_CODES ? 1 : 2;
    };
  }

  private static int checksum(MemorySegment bytes) {
    CRC32C crc = new CRC32C();
    for (long at = 0; at < bytes.byteSize(); at += CHUNK_BYTES) {
      long length = Math.min(CHUNK_BYTES, bytes.byteSize() - at);
      crc.update(bytes.asSlice(at, length).asByteBuffer());
    }
    return (int) crc.getValue();
  }

  private static int metricNumber(MetricType metric) {
    int number = METRICS.indexOf(metric) + 1;
    Invariant.check(number > 0, "index by %s", metric);
    return number;
  }

  /// Opens an index over the column that it was built from, or that has its vectors in lists. The
  /// bytes are used in place when they are native or mapped (and must then outlive the index), and
  /// copied when they are on the heap.
  ///
  /// `key` is the object's name, for errors: 1009 when anything doesn't fit, 3000 when a newer
  /// version wrote it.
  public static VectorIndex open(String key, MemorySegment file, Column column) {
    MemorySegment bytes = file;
    if (!file.isNative()) {
      bytes = VectorRows.allocate(file.byteSize());
      bytes.copyFrom(file);
    }
    return new Reader(key, bytes, column).read();
  }

  /// Reads one block.
  ///
  /// Confined to the caller.
  private static final class Reader {
    private final String key;
    private final MemorySegment bytes;
    private Column vectors;
    private int sections;

    Reader(String key, MemorySegment bytes, Column column) {
      this.key = key;
      this.bytes = bytes;
      this.vectors = column;
    }

    VectorIndex read() {
      checkHeader();
      int listed = intAt(16) >>> 16;
      if (listed != 0 || vectors.type() == DataType.ARRAY_OF_VECTOR) {
        vectors = vectors.elements(typeInLists(listed));
      }
      int dim = intAt(20);
      int rows = intAt(24);
      if (dim != vectors.dim() || rows != vectors.rows()) {
        throw damaged(
            String.format(
                java.util.Locale.ROOT,
                "is over %d rows of %d, the column has %d rows of %d",
                rows,
                dim,
                vectors.rows(),
                vectors.dim()));
      }
      MetricType metric = metricOf(intAt(16) & 0xFFFF);
      MemorySegment norms = metric == MetricType.COSINE ? section(NORMS, 4L * rows) : null;
      return index(rows, metric, norms);
    }

    /// Lengths of the parts of postings, as the header says what there is.
    private SparsePostings postings(int rows, MetricType metric) {
      long terms = intAt(28);
      long postings = intAt(32);
      if (terms < 0 || postings < 0) {
        throw damaged(postings + " postings of " + terms + " terms");
      }
      long guides = intAt(36);
      long lengths = metric == MetricType.BM25 ? rows : 0;
      long[] counts = {terms, terms + 1, postings, postings, terms + 1, guides, lengths};
      MemorySegment[] parts = new MemorySegment[SparsePostings.SECTION_COUNT];
      for (int i = 0; i < parts.length; i++) {
        parts[i] = section(POSTINGS + i, 4 * counts[i]);
      }
      return new SparsePostings(parts);
    }

    private VectorIndex index(int rows, MetricType metric, @Nullable MemorySegment norms) {
      boolean isSparse = vectors.type() == DataType.SPARSE_FLOAT_VECTOR;
      if (isSparse != (intAt(12) == SPARSE || intAt(12) == SPARSE_UNGUIDED)) {
        throw damaged("kind " + intAt(12) + " over " + vectors.type().wireName());
      }
      if (isSparse) {
        SparseRows sparse = SparseRows.of(vectors);
        boolean isGuided = intAt(12) == SPARSE;
        return new SparseIndex(
            sparse,
            metric,
            isGuided
                ? postings(rows, metric)
                : SparsePostingsBuilder.build(sparse, metric, Workspace.UNTRACKED));
      }
      if ((metric == MetricType.MHJACCARD) != (intAt(12) == MINHASH)) {
        throw damaged("kind " + intAt(12) + " by " + metric);
      }
      if (metric == MetricType.MHJACCARD) {
        return minHash();
      }
      VectorRows vectorRows = VectorRows.of(vectors, metric, norms);
      return switch (intAt(12)) {
        case FLAT -> new FlatIndex(vectorRows);
        case HNSW -> new HnswIndex(vectorRows, graph(rows, LINKS_0, 8L * intAt(28)));
        case CODED_HNSW -> codedGraph(vectorRows);
        case IVF_FLAT -> new IvfIndex(vectorRows, lists(vectorRows, true), null);
        case IVF_CODES, IVF_GROUPS ->
            new IvfIndex(vectorRows, lists(vectorRows, false), codes(vectorRows));
        case DISKANN -> {
          int stride = DiskNodeBlocks.strideBytes(vectorRows, Math.max(1, intAt(28)));
          HnswGraph graph = graph(rows, NODES, stride);
          DiskNodeBlocks blocks = DiskNodeBlocks.of(vectorRows, graph.m, graph.links0);
          PageAdvice.adviseRandom(graph.links0);
          yield new HnswIndex(vectorRows, graph, codes(vectorRows), blocks);
        }
        case WALKED_BY_CODES -> {
          HnswGraph graph = graph(rows, LINKS_0, 8L * intAt(28));
          yield new HnswIndex(vectorRows, graph, codes(vectorRows));
        }
        default -> throw damaged("kind " + intAt(12));
      };
    }

    private MinHashIndex minHash() {
      MinHashParams params = new MinHashParams(intAt(28), intAt(32), false);
      if (params.elementBytes() < 1 || 8L * params.elementBytes() > vectors.dim()) {
        throw damaged("numbers of " + params.elementBytes() + " bytes");
      }
      long length = MinHashIndex.entryBytes(vectors, params);
      return new MinHashIndex(vectors, params, section(BAND_ENTRIES, length));
    }

    private void checkHeader() {
      if (bytes.byteSize() < FIXED_BYTES + 4 || bytes.get(LONG, 0) != MAGIC) {
        throw damaged("no index header");
      }
      sections = intAt(52);
      if (sections < 0 || sections > MAX_SECTIONS || bytes.byteSize() < headerBytes(sections)) {
        throw damaged("header of " + sections + " sections");
      }
      int checked = headerBytes(sections) - 4;
      if (checksum(bytes.asSlice(0, checked)) != intAt(checked)) {
        throw damaged("header checksum");
      }
      int version = intAt(8);
      if (version > VERSION) {
        throw FormatErrors.versionTooNew("object " + key, version, VERSION);
      }
      if (version < 1) {
        throw damaged("format version " + version + " never was");
      }
    }

    private DbException damaged(String what) {
      return DbException.described(
          ErrorCode.DATA_INTEGRITY, "object " + key + ": vector index: " + what);
    }

    private MetricType metricOf(int number) {
      boolean isKnown = number >= 1 && number <= METRICS.size();
      if (!isKnown || !IndexParams.fits(vectors.type(), METRICS.get(number - 1))) {
        throw damaged("metric " + number + " over " + vectors.type().wireName());
      }
      return METRICS.get(number - 1);
    }

    private DataType typeInLists(int number) {
      for (DataType type : DataType.values()) {
        boolean isListed = type.isVector() && !type.isVariableWidth() && type.number() == number;
        if (isListed && vectors.type() == DataType.ARRAY_OF_VECTOR) {
          return type;
        }
      }
      throw damaged("type " + number + " in lists of " + vectors.type().wireName());
    }

    private int intAt(long offset) {
      return bytes.get(INT, offset);
    }

    private MemorySegment section(int id, long length) {
      for (int i = 0; i < sections; i++) {
        long entry = FIXED_BYTES + (long) ENTRY_BYTES * i;
        if (intAt(entry) == id) {
          long offset = bytes.get(LONG, entry + 8);
          long found = bytes.get(LONG, entry + 16);
          if (found != length || offset < 0 || offset > bytes.byteSize() - length) {
            throw damaged("section " + id + " of " + found + " bytes at " + offset);
          }
          MemorySegment section = bytes.asSlice(offset, length);
          if (checksum(section) != intAt(entry + 4)) {
            throw damaged("checksum of section " + id);
          }
          return section;
        }
      }
      throw damaged("section " + id + " is missing");
    }

    private HnswIndex codedGraph(VectorRows vectorRows) {
      int m = intAt(28);
      int dim = vectorRows.dim();
      int subDim = intAt(48);
      if (subDim < 1 || subDim > dim || m < 1 || !NeighbourCodes.supportsDim(dim)) {
        throw damaged("codes of " + subDim + " dimensions");
      }
      int blockBytes = NeighbourCodes.blockBytes(dim, subDim, m);
      HnswGraph graph = graph(vectorRows.count(), BLOCKS, blockBytes);
      MemorySegment codebooks = section(CODEBOOKS, NeighbourCodes.codebookBytes(dim, subDim));
      NeighbourCodes codes = new NeighbourCodes(dim, subDim, m, graph.links0, codebooks);
      return new HnswIndex(vectorRows, graph, codes);
    }

    private QuantizedVectors codes(VectorRows rows) {
      MemorySegment ints = section(CODING, 4L * CODING_INTS);
      int[] values = ints.toArray(INT);
      int dim = rows.dim();
      boolean isKnown =
          values[0] >= 0
              && values[0] < CODED.size()
              && values[1] >= 0
              && values[1] < CODES_OF.size();
      if (!isKnown) {
        throw damaged("codes of kind " + values[1] + " for type " + values[0]);
      }
      Quantization.Kind kind = CODES_OF.get(values[1]);
      Quantization quantization =
          new Quantization(kind, values[2], values[3], values[4], values[5] != 0);
      if (kind == Quantization.Kind.PQ && !quantization.isValidFor(dim)) {
        throw damaged(quantization + " of " + dim + " dimensions");
      }
      MemorySegment trained = section(TRAINED, 4 * Quantizer.parameterCount(quantization, dim));
      boolean isInGroups = intAt(12) == IVF_GROUPS;
      long length =
          isInGroups
              ? FastScanVectors.requiredBytes(quantization, rows)
              : RowMajorVectors.requiredBytes(quantization, rows);
      Quantizer quantizer = Quantizer.of(quantization, dim, trained);
      MemorySegment codes = section(CODES, length);
      IndexType type = CODED.get(values[0]);
      return isInGroups
          ? new FastScanVectors(type, quantization, quantizer, rows, codes)
          : new RowMajorVectors(type, quantization, quantizer, rows, codes);
    }

    private HnswGraph graph(int rows, int linkSection, long linkStrideBytes) {
      int m = intAt(28);
      int upper = intAt(36);
      HnswGraph.Shape shape = new HnswGraph.Shape(m, intAt(32), rows, upper, intAt(40), intAt(44));
      if (m < 1 || upper < 0 || upper > rows || shape.entrySlot() >= upper) {
        throw damaged("graph of M " + m + " with " + upper + " upper rows");
      }
      MemorySegment starts = section(UPPER_STARTS, 4L * (upper + 1));
      long lists = starts.get(INT, 4L * upper);
      return new HnswGraph(
          shape,
          new MemorySegment[] {
            section(linkSection, linkStrideBytes * rows),
            section(UPPER_ROWS, 4L * upper),
            starts,
            section(UPPER_LINKS, 4L * m * lists)
          },
          linkStrideBytes);
    }

    private IvfLists lists(VectorRows rows, boolean withVectors) {
      int nlist = intAt(28);
      if (nlist < 1) {
        throw damaged("nlist " + nlist);
      }
      return new IvfLists(
          rows,
          nlist,
          new MemorySegment[] {
            section(CENTROIDS, (long) rows.queryBytes() * nlist),
            section(LIST_STARTS, 4L * (nlist + 1)),
            section(ROW_IDS, 4L * rows.count()),
            section(LIST_VECTORS, withVectors ? rows.matrix().strideBytes() * rows.count() : 0)
          });
    }
  }
}
