package io.elanus.engine.index.vector.qg;

import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseSections;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.graph.NearDuplicates;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;

/// Stores a [QuantizedGraphIndex] as kind 12. The header parameters are the number of entry blocks,
/// which is 0 without a graph, and the default `ef`.
///
/// | section | content |
/// | --- | --- |
/// | 60 | the center and the rotation; see [RaBitQSpace#toStored] |
/// | 61 | the [ScanCodes] |
/// | 62, 63 | the node blocks and the entry blocks of the [QuantizedGraph] |
///
/// The norms are stored by [DenseSections], and the families by [NearDuplicates].
///
/// Thread-safe: stateless.
final class QuantizedGraphCodec implements IndexCodec {
  private static final int KIND = 12;
  private static final int VERSION = 7;

  private static final int PARAM_ENTRY_BLOCKS = 0;
  private static final int PARAM_DEFAULT_EF = 1;

  private static final int SPACE = 60;
  private static final int SCAN_CODES = 61;
  private static final int BLOCKS = 62;
  private static final int ENTRY_BLOCKS = 63;

  @Override
  public boolean reads(int kind) {
    return kind == KIND;
  }

  @Override
  public IndexFileWriter encode(VectorIndex built) {
    QuantizedGraphIndex index = (QuantizedGraphIndex) built;
    QuantizedGraph graph = index.graph();
    int entryBlocks = graph == null ? 0 : graph.entryBlockCount();
    IndexFileWriter file =
        new IndexFileWriter(index, KIND, VERSION, entryBlocks, index.defaultEf());
    DenseSections.writeRows(index.vectorRows(), file);
    file.addSection(SPACE, index.codes().space().toStored());
    file.addSection(SCAN_CODES, index.codes().groups());
    if (graph != null) {
      file.addSection(BLOCKS, graph.blocks());
      file.addSection(ENTRY_BLOCKS, graph.entryBlocks());
      graph.duplicates().write(file);
    }
    return file;
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    VectorRows rows = DenseSections.readRows(file);
    if (rows.isBinary()) {
      throw file.unsupportedKind();
    }
    int dim = rows.dim();
    RaBitQSpace space =
        RaBitQSpace.fromStored(file.section(SPACE, RaBitQSpace.storedBytes(dim)), dim);
    ScanCodes codes =
        new ScanCodes(space, file.section(SCAN_CODES, ScanCodes.sizeBytes(rows.count(), dim)));
    long blockBytes = QuantizedGraph.blockBytes(space);
    int entryBlocks = file.param(PARAM_ENTRY_BLOCKS);
    QuantizedGraph graph =
        entryBlocks == 0
            ? null
            : new QuantizedGraph(
                space,
                file.section(BLOCKS, blockBytes * rows.count()),
                file.section(ENTRY_BLOCKS, blockBytes * entryBlocks),
                NearDuplicates.read(file, rows));
    return new QuantizedGraphIndex(rows, codes, graph, file.param(PARAM_DEFAULT_EF));
  }
}
