package io.elanus.engine.expr.node;

import io.elanus.engine.expr.json.JsonIndexKeys;
import io.elanus.engine.expr.json.JsonPathReader;
import io.elanus.engine.expr.json.JsonPredicates;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.expr.json.ShreddedScan;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.source.VariableWidthReader;
import io.elanus.engine.expr.tree.LikePattern;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Evaluates a predicate on one path of a JSON column. The result is unknown only for null rows,
/// except that `exists` is false for them. Documents are parsed only for the rows that
/// [ShreddedJson] does not decide.
///
/// Immutable.
public final class JsonPathNode extends StringNodes.VariableWidthNode {
  private final List<String> path;
  private final JsonPathReader.ValuePredicate predicate;

  public JsonPathNode(int slot, List<String> path, JsonPathReader.ValuePredicate predicate) {
    super(slot);
    this.path = path;
    this.predicate = predicate;
  }

  @Override
  public void eval(ChunkCursor chunk, long[] mask, long[] trueRows, long[] trueOrUnknown) {
    super.eval(chunk, mask, trueRows, trueOrUnknown);
    if (predicate instanceof JsonPredicates.Exists) {
      System.arraycopy(trueRows, 0, trueOrUnknown, 0, chunk.words());
    }
  }

  @Override
  public void fill(ChunkCursor chunk, long[] mask, long[] out) {
    int words = chunk.words();
    int wantedRows = 0;
    for (int w = 0; w < words; w++) {
      wantedRows += Long.bitCount(mask[w]);
    }
    ShreddedJson shredded = chunk.shredded(slot, path, wantedRows);
    if (shredded == null) {
      super.fill(chunk, mask, out);
      return;
    }
    long[] undecided = chunk.borrowBitSet();
    ShreddedScan scan =
        new ShreddedScan(shredded, path, predicate, wantedRows, row -> document(chunk, row));
    scan.evaluate(chunk.firstRow(), words, out, undecided);
    int parsedRows = 0;
    for (int w = 0; w < words; w++) {
      undecided[w] &= mask[w];
      parsedRows += Long.bitCount(undecided[w]);
    }
    chunk.touchShredded(wantedRows - parsedRows, scan.bytesRead());
    if (parsedRows > 0) {
      long[] parsed = chunk.borrowBitSet();
      super.fill(chunk, undecided, parsed);
      for (int w = 0; w < words; w++) {
        out[w] |= parsed[w] & undecided[w];
      }
      chunk.recycle(parsed);
    }
    chunk.recycle(undecided);
  }

  private @Nullable ByteBuffer document(ChunkCursor chunk, int row) {
    int index = row - chunk.firstRow();
    if (index < 0 || index >= chunk.rows()) {
      return null;
    }
    chunk.checkCancelled();
    VariableWidthReader reader = chunk.reader(slot);
    int offset = reader.loadValue(index);
    return ByteBuffer.wrap(reader.window(), offset, reader.length(index));
  }

  /// Plans only the true case. The false case includes missing paths, which are not indexed.
  @Override
  public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
    return truth ? planMatches(planner) : null;
  }

  /// Plans the matching rows on an n-gram index or a JSON index. Returns null if neither applies.
  private @Nullable AccessPath planMatches(IndexPlanner planner) {
    if (predicate instanceof JsonPredicates.Matches matches
        && matches.pattern instanceof LikePattern like) {
      AccessPath candidates = planner.planNGrams(slot, path, like);
      if (candidates != null) {
        return candidates;
      }
    }
    List<JsonIndexKeys.TypedRange> ranges = predicate.indexRanges();
    if (ranges == null || ranges.isEmpty()) {
      return null;
    }
    List<AccessPath> paths = new ArrayList<>();
    for (JsonIndexKeys.TypedRange range : ranges) {
      AccessPath access = planner.planJson(slot, path, range);
      if (access == null) {
        return null;
      }
      paths.add(access);
    }
    return predicate.requiresAllRanges()
        ? AccessPath.Intersection.of(paths, /* coversAllOperands= */ true)
        : AccessPath.Union.of(paths);
  }

  @Override
  boolean test(byte[] bytes, int from, int to) {
    return JsonPathReader.evaluate(bytes, from, to, path, predicate);
  }

  @Override
  public int cost() {
    // Patterns often apply to long strings, which are not shredded.
    return predicate instanceof JsonPredicates.Matches ? 40 : 5;
  }
}
