package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.engine.segment.PrimaryKeySorter;
import io.elanus.engine.segment.format.RowSorter;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.Compact;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;

/// Sorts rows by the clustering key into segments of similar size, using an external sample sort.
///
/// A sample of the key determines the split points. Each input is then split into one run per
/// output, stored as a temporary segment in that output's directory. Finally the runs of each
/// output are sorted together. At most one input and one output are therefore in memory at a time.
/// With a single output, the inputs serve as its runs.
///
/// Rows that one write has given the same primary key are all sorted by the value of the last,
/// because only their order within a segment tells which is the newest.
///
/// Not thread-safe. Methods block the calling thread.
final class ClusteringCompactor {
  private static final int SAMPLES_PER_OUTPUT = 4096;

  /// The approximate size limit of the sample, for which long strings are sampled more sparsely.
  private static final long SAMPLE_BYTES = 8 << 20;

  private final ObjectStore store;
  private final Compact request;
  private final CollectionSchema schema;
  private final FieldSchema field;
  private final DeadRowFilter deadRows;
  private final Workspace workspace;

  ClusteringCompactor(ObjectStore store, Compact request, FieldId sortedBy, Workspace workspace) {
    this.workspace = workspace;
    this.store = store;
    this.request = request;
    this.schema = request.collection().schema();
    FieldSchema clusteringKey = schema.field(sortedBy);
    if (clusteringKey == null) {
      throw DbException.invalid("compaction sorted by an unknown field", "a field", sortedBy);
    }
    this.field = clusteringKey;
    this.deadRows = DeadRowFilter.of(request);
  }

  /// Writes the sorted outputs and returns those that have rows.
  List<SegmentMeta> run() {
    List<SegmentMeta> written = new ArrayList<>();
    if (request.outputs().size() == 1) {
      try (InputSegments inputs = new InputSegments(store, workspace)) {
        List<LiveRows> live = inputs.live(request.inputs(), deadRows);
        inputs.verify();
        write(request.outputs().getFirst(), live, written);
      }
      return written;
    }
    SplitPoints splitPoints;
    try (Workspace sampling = workspace.phase()) {
      splitPoints = sample(sampling);
    }
    // For each output, the directories of its runs.
    List<List<String>> runs = new ArrayList<>();
    request.outputs().forEach(_ -> runs.add(new ArrayList<>()));
    long position = 0;
    for (SegmentMeta input : request.inputs()) {
      splitIntoRuns(input, splitPoints, position, runs);
      position += input.stats().rows();
    }
    for (int i = 0; i < runs.size(); i++) {
      mergeRuns(request.outputs().get(i), runs.get(i), written);
    }
    return written;
  }

  /// The lower bound of every output but the first. Ties on the clustering key are broken by the
  /// row's position across all inputs, so that a frequent value is spread evenly too.
  ///
  /// @param keys values of the clustering key, not primary keys; see [ClusteringKeys]
  private record SplitPoints(PrimaryKeys keys, long[] positions) {
    /// Returns the index of the output for a row: the number of split points at or below it.
    int outputOf(PrimaryKeys rowKeys, int row, long position) {
      int low = 0;
      int high = positions.length;
      while (low < high) {
        int middle = (low + high) >>> 1;
        int order = PrimaryKeys.compare(rowKeys, row, keys, middle);
        if (order > 0 || (order == 0 && position >= positions[middle])) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      return low;
    }
  }

  /// Samples the live rows of all inputs at a fixed stride and derives the split points from them.
  private SplitPoints sample(Workspace sampling) {
    long total = 0;
    long totalBytes = 0;
    for (SegmentMeta input : request.inputs()) {
      total += input.stats().rows();
      totalBytes += input.stats().sizeBytes();
    }
    int maxOutputs = request.outputs().size();
    long step = Math.max(1, total / ((long) SAMPLES_PER_OUTPUT * maxOutputs));
    if (field.type().isVariableWidth()) {
      // Without a max_length, assume the limit of a VARCHAR.
      long maxLength =
          Long.parseLong(
              field.typeParams().getOrDefault(TypeParamKeys.MAX_LENGTH, "65535").strip());
      step = Math.max(step, Math.min(totalBytes, total * maxLength) / SAMPLE_BYTES);
    }
    long storedBytes = 0;
    long liveBytes = 0;
    List<PrimaryKeys> parts = new ArrayList<>();
    List<long[]> samplePositions = new ArrayList<>();
    List<long[]> weights = new ArrayList<>();
    // The position, across all inputs, of the current input's first row.
    long first = 0;
    for (SegmentMeta input : request.inputs()) {
      try (InputSegments inputs = new InputSegments(store, workspace)) {
        LiveRows rows = inputs.live(input, deadRows);
        int count = (int) ((rows.rows().length + step - 1) / step);
        int[] sampled = new int[count];
        long[] positions = new long[count];
        for (int i = 0; i < count; i++) {
          sampled[i] = rows.rows()[(int) (i * step)];
          positions[i] = first + sampled[i];
        }
        long[] bytes = rowBytes(rows.withRows(sampled));
        storedBytes += storedBytes(rows);
        liveBytes += LongStream.of(bytes).sum() * rows.rows().length / Math.max(1, count);
        Column keys = RowGatherer.columnOf(field, rows);
        sampling.reserveHeap(ClusteringKeys.heapBytes(keys, sampled));
        parts.add(ClusteringKeys.of(keys, sampled));
        samplePositions.add(positions);
        weights.add(bytes);
      }
      first += input.stats().rows();
    }
    // Where many rows were deleted, fewer outputs are needed.
    long outputs =
        Math.min(maxOutputs, Math.ceilDiv(liveBytes * maxOutputs, Math.max(1, storedBytes)));
    return splitPoints(concat(parts), flatten(samplePositions), flatten(weights), (int) outputs);
  }

  private static long[] flatten(List<long[]> parts) {
    return parts.stream().flatMapToLong(LongStream::of).toArray();
  }

  /// Returns the size in bytes of each row, summed over all columns.
  private long[] rowBytes(LiveRows rows) {
    long[] bytes = new long[rows.rows().length];
    for (FieldSchema schemaField : schema.fields()) {
      Column column = RowGatherer.columnOf(schemaField, rows);
      for (int i = 0; i < bytes.length; i++) {
        int row = RowGatherer.rowIn(column, rows.rows()[i]);
        // The difference of the ordinals is 0 for a null that stores no value, and otherwise 1.
        bytes[i] +=
            column.offsets() != null
                ? column.lengthBytesAt(row)
                : (long) column.type().widthBytes(column.dim())
                    * (column.ordinalAt(row + 1) - column.ordinalAt(row));
      }
    }
    return bytes;
  }

  /// Returns the size of the segment's column data, including deleted rows.
  private long storedBytes(LiveRows rows) {
    return schema.fields().stream()
        .map(schemaField -> RowGatherer.columnOf(schemaField, rows))
        .mapToLong(
            column -> column.data().byteSize() * rows.segment().rows() / Math.max(1, column.rows()))
        .sum();
  }

  private static PrimaryKeys concat(List<PrimaryKeys> parts) {
    return parts.getFirst() instanceof PrimaryKeys.Longs
        ? PrimaryKeys.of(
            parts.stream()
                .flatMapToLong(part -> Arrays.stream(((PrimaryKeys.Longs) part).values()))
                .toArray())
        : PrimaryKeys.of(
            parts.stream()
                .flatMap(part -> Arrays.stream(((PrimaryKeys.Strings) part).values()))
                .toArray(String[]::new));
  }

  /// Chooses split points that balance the sampled bytes. Balancing row counts could put most of
  /// the long rows in one output.
  private static SplitPoints splitPoints(
      PrimaryKeys samples, long[] positions, long[] bytes, int outputs) {
    int[] order = PrimaryKeySorter.sortedIndexes(samples);
    int[] splitSamples = new int[Math.max(0, outputs - 1)];
    long[] splitPositions = new long[splitSamples.length];
    long total = LongStream.of(bytes).sum();
    long cumulativeBytes = 0;
    int next = 0;
    for (int i = 0; i < splitSamples.length; i++) {
      while (next < order.length - 1 && cumulativeBytes < total / outputs * (i + 1)) {
        cumulativeBytes += bytes[order[next++]];
      }
      splitSamples[i] = order[next];
      splitPositions[i] = positions[splitSamples[i]];
    }
    return new SplitPoints(samples.take(splitSamples), splitPositions);
  }

  /// Writes the rows of an input as one run per output, and adds the directories to `runs`. `first`
  /// is the number of rows in the preceding inputs.
  private void splitIntoRuns(
      SegmentMeta input, SplitPoints splitPoints, long first, List<List<String>> runs) {
    try (InputSegments inputs = new InputSegments(store, workspace)) {
      LiveRows rows = inputs.live(input, deadRows);
      inputs.verify();
      int[] outputs = new int[rows.rows().length];
      int[] counts = new int[runs.size()];
      Column column = RowGatherer.columnOf(field, rows);
      int[] lastRepeats = rows.segment().lastRepeats();
      for (int i = 0; i < outputs.length; i++) {
        workspace.checkCancelled();
        int row = lastRepeats[rows.rows()[i]];
        outputs[i] =
            splitPoints.outputOf(ClusteringKeys.of(column, row), /* row= */ 0, first + row);
        counts[outputs[i]]++;
      }
      for (int output = 0; output < counts.length; output++) {
        if (counts[output] > 0) {
          int[] chosen = new int[counts[output]];
          int n = 0;
          for (int i = 0; i < outputs.length; i++) {
            if (outputs[i] == output) {
              chosen[n++] = rows.rows()[i];
            }
          }
          String path = request.outputs().get(output).path() + "/run-" + input.id();
          runs.get(output).add(path);
          writeRun(path, rows.withRows(chosen));
        }
      }
    }
  }

  private void writeRun(String path, LiveRows rows) {
    try (Workspace phase = workspace.phase()) {
      SegmentWriter writer = new SegmentWriter(store, path, schema);
      writer.add(new RowGatherer(phase).take(schema, rows), rows.timestamps());
      writer.finish(phase);
    }
  }

  /// Sorts the runs in `paths` into one output, and then deletes them.
  private void mergeRuns(Compact.Output output, List<String> paths, List<SegmentMeta> written) {
    try (InputSegments inputs = new InputSegments(store, workspace)) {
      List<LiveRows> runs = paths.stream().map(inputs::all).toList();
      inputs.verify();
      write(output, runs, written);
    }
    paths.forEach(path -> store.deleteAll(path + "/"));
  }

  /// Sorts the rows of `sources` into a segment and adds it to `written`, unless there are no rows.
  private void write(Compact.Output output, List<LiveRows> sources, List<SegmentMeta> written) {
    int[] positions = sortedPositions(sources);
    if (positions.length == 0) {
      return;
    }
    long[] timestamps = new long[positions.length];
    int offset = 0;
    for (LiveRows rows : sources) {

      for (long timestamp : rows.timestamps()) {
        timestamps[positions[offset++]] = timestamp;
      }
    }
    try (Workspace phase = workspace.phase()) {
      SegmentWriter writer = new SegmentWriter(store, output.path(), schema);
      writer.add(new RowGatherer(phase).take(schema, sources, positions), timestamps);
      writer.markBackfilled(
          request.inputs().stream().mapToInt(in -> in.stats().schemaVersion()).min().orElse(0));
      written.add(Compactor.finish(request, output, writer, phase));
    }
  }

  /// Returns the position in the output of each row of `sources`.
  private int[] sortedPositions(List<LiveRows> sources) {
    int[] positions = new int[sources.stream().mapToInt(rows -> rows.rows().length).sum()];
    try (Workspace sorting = workspace.phase()) {
      RowSorter sorter = new RowSorter(sorting, positions.length);
      for (LiveRows rows : sources) {
        Column column = RowGatherer.columnOf(field, rows);
        int[] lastRepeats = rows.segment().lastRepeats();
        for (int row : rows.rows()) {
          sorter.add(column, RowGatherer.rowIn(column, lastRepeats[row]));
        }
      }
      IntArray order = sorter.sort();
      for (int position = 0; position < positions.length; position++) {
        positions[order.get(position)] = position;
      }
    }
    return positions;
  }
}
