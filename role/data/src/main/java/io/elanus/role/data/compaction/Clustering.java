package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.segment.KeyOrder;
import io.elanus.engine.segment.RowSorter;
import io.elanus.engine.segment.SegmentWriter;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.Compact;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;

/// A compaction that puts rows in the order of a field, over several segments of about the same
/// size.
///
/// A sample of the field says where each output begins. Then every input is cut into runs, one an
/// output, which are segments in the output's folder; last, each output is sorted together from its
/// runs. So no more than an input and an output are in memory, however many there are. With one
/// output only, the inputs themselves are its runs.
///
/// Confined to the caller, which it blocks.
final class Clustering {
  private static final int SAMPLES_AN_OUTPUT = 4096;

  /// Long strings are sampled more sparsely, to about this size in all.
  private static final long SAMPLE_BYTES = 8 << 20;

  private final ObjectStore store;
  private final Compact request;
  private final CollectionSchema schema;
  private final FieldSchema field;
  private final DeadRowFilter gone;
  private final Workspace workspace;

  Clustering(ObjectStore store, Compact request, FieldId sortedBy, Workspace workspace) {
    this.workspace = workspace;
    this.store = store;
    this.request = request;
    this.schema = request.collection().schema();
    FieldSchema known = schema.field(sortedBy);
    if (known == null) {
      throw DbException.invalid("compaction sorted by an unknown field", "a field", sortedBy);
    }
    this.field = known;
    this.gone = DeadRowFilter.of(request);
  }

  List<SegmentMeta> run() {
    List<SegmentMeta> written = new ArrayList<>();
    if (request.outputs().size() == 1) {
      try (Inputs inputs = new Inputs(store, workspace)) {
        List<LiveRows> live = inputs.live(request.inputs(), gone);
        inputs.verify();
        write(request.outputs().getFirst(), live, written);
      }
      return written;
    }
    Bounds bounds;
    try (Workspace sampling = workspace.phase()) {
      bounds = sample(sampling);
    }
    List<List<String>> runs = new ArrayList<>();
    request.outputs().forEach(_ -> runs.add(new ArrayList<>()));
    long position = 0;
    for (SegmentMeta input : request.inputs()) {
      cut(input, bounds, position, runs);
      position += input.stats().rows();
    }
    for (int i = 0; i < runs.size(); i++) {
      join(request.outputs().get(i), runs.get(i), written);
    }
    return written;
  }

  /// Where outputs begin, the first one aside: at a value, and among rows with that value at a
  /// position, counted through all inputs. So a frequent value spreads evenly too.
  private record Bounds(PrimaryKeys keys, long[] positions) {
    int outputOf(PrimaryKeys others, int row, long position) {
      int low = 0;
      int high = positions.length;
      while (low < high) {
        int middle = (low + high) >>> 1;
        int order = PrimaryKeys.compare(others, row, keys, middle);
        if (order > 0 || (order == 0 && position >= positions[middle])) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      return low;
    }
  }

  private Bounds sample(Workspace sampling) {
    long total = 0;
    long totalBytes = 0;
    for (SegmentMeta input : request.inputs()) {
      total += input.stats().rows();
      totalBytes += input.stats().sizeBytes();
    }
    int most = request.outputs().size();
    long step = Math.max(1, total / ((long) SAMPLES_AN_OUTPUT * most));
    if (field.type().isVariableWidth()) {
      long maxLength =
          Long.parseLong(field.typeParams().getOrDefault("max_length", "65535").strip());
      step = Math.max(step, Math.min(totalBytes, total * maxLength) / SAMPLE_BYTES);
    }
    long storedBytes = 0;
    long leftBytes = 0;
    List<PrimaryKeys> parts = new ArrayList<>();
    List<long[]> places = new ArrayList<>();
    List<long[]> weights = new ArrayList<>();
    long first = 0;
    for (SegmentMeta input : request.inputs()) {
      try (Inputs inputs = new Inputs(store, workspace)) {
        LiveRows rows = inputs.live(input, gone);
        int count = (int) ((rows.rows().length + step - 1) / step);
        int[] some = new int[count];
        long[] positions = new long[count];
        for (int i = 0; i < count; i++) {
          some[i] = rows.rows()[(int) (i * step)];
          positions[i] = first + some[i];
        }
        long[] bytes = rowBytes(rows.only(some));
        storedBytes += storedBytes(rows);
        leftBytes += LongStream.of(bytes).sum() * rows.rows().length / Math.max(1, count);
        Column keys = RowGather.columnOf(field, rows);
        sampling.reserveHeap(SortKeys.heapBytes(keys, some));
        parts.add(SortKeys.of(keys, some));
        places.add(positions);
        weights.add(bytes);
      }
      first += input.stats().rows();
    }
    // Where many rows were deleted, fewer outputs are needed.
    long outputs = Math.min(most, Math.ceilDiv(leftBytes * most, Math.max(1, storedBytes)));
    return bounds(concat(parts), flat(places), flat(weights), (int) outputs);
  }

  private static long[] flat(List<long[]> parts) {
    return parts.stream().flatMapToLong(LongStream::of).toArray();
  }

  /// What each row takes in the columns of its segment.
  private long[] rowBytes(LiveRows rows) {
    long[] bytes = new long[rows.rows().length];
    for (FieldSchema one : schema.fields()) {
      Column column = RowGather.columnOf(one, rows);
      for (int i = 0; i < bytes.length; i++) {
        int row = RowGather.rowIn(column, rows.rows()[i]);
        bytes[i] +=
            column.offsets() != null
                ? column.lengthBytesAt(row)
                : (long) column.type().widthBytes(column.dim())
                    * (column.placeAt(row + 1) - column.placeAt(row));
      }
    }
    return bytes;
  }

  /// The same for all rows of the segment, deleted ones too.
  private long storedBytes(LiveRows rows) {
    return schema.fields().stream()
        .map(one -> RowGather.columnOf(one, rows))
        .mapToLong(
            column -> column.data().byteSize() * rows.segment().rows() / Math.max(1, column.rows()))
        .sum();
  }

  private static PrimaryKeys concat(List<PrimaryKeys> parts) {
    return parts.getFirst() instanceof PrimaryKeys.Longs
        ? PrimaryKeys.of(
            parts.stream()
                .flatMapToLong(part -> java.util.Arrays.stream(((PrimaryKeys.Longs) part).values()))
                .toArray())
        : PrimaryKeys.of(
            parts.stream()
                .flatMap(part -> java.util.Arrays.stream(((PrimaryKeys.Texts) part).values()))
                .toArray(String[]::new));
  }

  /// Each output gets the same share of the samples' bytes: with one of their number, a single
  /// output could have most of the long rows.
  private static Bounds bounds(PrimaryKeys samples, long[] positions, long[] bytes, int outputs) {
    int[] order = KeyOrder.orderOf(samples);
    int[] begins = new int[Math.max(0, outputs - 1)];
    long[] at = new long[begins.length];
    long total = LongStream.of(bytes).sum();
    long before = 0;
    int next = 0;
    for (int i = 0; i < begins.length; i++) {
      while (next < order.length - 1 && before < total / outputs * (i + 1)) {
        before += bytes[order[next++]];
      }
      begins[i] = order[next];
      at[i] = positions[begins[i]];
    }
    return new Bounds(samples.take(begins), at);
  }

  /// Stores the rows of an input as a run for each output.
  private void cut(SegmentMeta input, Bounds bounds, long first, List<List<String>> runs) {
    try (Inputs inputs = new Inputs(store, workspace)) {
      LiveRows rows = inputs.live(input, gone);
      inputs.verify();
      int[] outputs = new int[rows.rows().length];
      int[] counts = new int[runs.size()];
      Column column = RowGather.columnOf(field, rows);
      for (int i = 0; i < outputs.length; i++) {
        workspace.check();
        PrimaryKeys key = SortKeys.of(column, rows.rows()[i]);
        outputs[i] = bounds.outputOf(key, 0, first + rows.rows()[i]);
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
          writeRun(path, rows.only(chosen));
        }
      }
    }
  }

  private void writeRun(String path, LiveRows rows) {
    try (Workspace phase = workspace.phase()) {
      SegmentWriter writer = new SegmentWriter(store, path, withoutTerms(schema));
      writer.add(new RowGather(phase).take(schema, rows), rows.timestamps());
      writer.finish(phase);
    }
  }

  /// Texts are analysed once, for the output.
  private static CollectionSchema withoutTerms(CollectionSchema schema) {
    List<FieldSchema> fields = new ArrayList<>();
    for (FieldSchema field : schema.fields()) {
      Map<String, String> params = new TreeMap<>(field.typeParams());
      params.remove(FieldAnalyzer.ENABLE_MATCH);
      fields.add(field.withTypeParams(params));
    }
    return new CollectionSchema(
        schema.name(), "", schema.dynamicFieldEnabled(), schema.version(), fields);
  }

  private void join(Compact.Output output, List<String> paths, List<SegmentMeta> written) {
    try (Inputs inputs = new Inputs(store, workspace)) {
      List<LiveRows> runs = paths.stream().map(inputs::all).toList();
      inputs.verify();
      write(output, runs, written);
    }
    paths.forEach(path -> store.deleteAll(path + "/"));
  }

  private void write(Compact.Output output, List<LiveRows> from, List<SegmentMeta> written) {
    int[] places = sortedPlaces(from);
    if (places.length == 0) {
      return;
    }
    long[] stamps = new long[places.length];
    int at = 0;
    for (LiveRows rows : from) {

      for (long stamp : rows.timestamps()) {
        stamps[places[at++]] = stamp;
      }
    }
    try (Workspace phase = workspace.phase()) {
      SegmentWriter writer = new SegmentWriter(store, output.path(), schema);
      writer.add(new RowGather(phase).take(schema, from, places), stamps);
      written.add(Compactor.finish(request, output, writer, phase));
    }
  }

  /// Returns the position in the output of each row of `from`.
  private int[] sortedPlaces(List<LiveRows> from) {
    int[] places = new int[from.stream().mapToInt(rows -> rows.rows().length).sum()];
    try (Workspace sorting = workspace.phase()) {
      RowSorter sorter = new RowSorter(sorting, places.length);
      for (LiveRows rows : from) {
        Column column = RowGather.columnOf(field, rows);
        for (int row : rows.rows()) {
          sorter.add(column, RowGather.rowIn(column, row));
        }
      }
      IntArray order = sorter.sort();
      for (int place = 0; place < places.length; place++) {
        places[order.get(place)] = place;
      }
    }
    return places;
  }
}
