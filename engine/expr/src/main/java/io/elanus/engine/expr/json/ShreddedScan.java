package io.elanus.engine.expr.json;

import static io.elanus.engine.expr.json.RowResults.UNDECIDED;
import static io.elanus.engine.expr.json.ShreddedPath.MAX_ELEMENTS;

import io.elanus.base.work.WorkScope;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/// Evaluates one of the [JsonPredicates] on [ShreddedJson]. Each row either gets the result that
/// [JsonPathReader#evaluate] has for its document, or is reported as undecided.
///
/// Not thread-safe.
public final class ShreddedScan {
  /// Parsing a document costs at least as much as testing this many strings in place.
  private static final int LITERALS_PER_DOCUMENT = 4;

  private final ShreddedJson shredded;
  private final IntFunction<@Nullable ByteBuffer> documents;
  private final List<String> steps;
  private final JsonPathReader.ValuePredicate predicate;
  private final int wantedRows;
  private final ByteBuffer directory;
  private final int blockRows;
  private int block;

  /// The overflow list of `block`, or null if it is empty.
  private @Nullable ByteBuffer overflow;

  private long bytesRead;

  /// Creates a scan of `path`, which starts with the path that was shredded.
  ///
  /// @param wantedRows how many rows of a block the caller needs, which bounds the effort
  /// @param documents returns the document of a row of the column in an array that is valid until
  ///   the next call, or null if it is not at hand
  public ShreddedScan(
      ShreddedJson shredded,
      List<String> path,
      JsonPathReader.ValuePredicate predicate,
      int wantedRows,
      IntFunction<@Nullable ByteBuffer> documents) {
    this.documents = documents;
    this.wantedRows = wantedRows;
    this.shredded = shredded;
    this.steps = path.subList(shredded.depth(), path.size());
    this.predicate = predicate;
    this.directory = shredded.entries();
    this.blockRows = ShreddedJson.blockRows(directory);
  }

  /// Returns the size of the subcolumns and overflow lists that were read so far.
  public long bytesRead() {
    return bytesRead;
  }

  /// Evaluates `64 × words` rows of the column into two bit sets, whose bit 0 is the row `from`.
  /// Rows beyond the last shredded one are undecided, and null rows count as missing values.
  ///
  /// @param from a multiple of 64 that is not below [ShreddedJson#firstRow]
  /// @param matches receives the rows that are known to match
  public void evaluate(int from, int words, long[] matches, long[] undecided) {
    Arrays.fill(matches, 0, words, 0);
    Arrays.fill(undecided, 0, words, -1L);
    int row = from - shredded.firstRow();
    for (int w = 0; w < words && row < shredded.rows(); ) {
      block = row / blockRows;
      int rows = Math.min(blockRows, shredded.rows() - block * blockRows);
      byte[] results = new byte[Math.ceilDiv(rows, Long.SIZE) * Long.SIZE];
      evaluateBlock(results);
      Arrays.fill(results, rows, results.length, UNDECIDED);
      for (int i = row % blockRows; i < rows && w < words; i += Long.SIZE, row += Long.SIZE, w++) {
        RowResults.toBits(results, i, w, matches, undecided);
      }
    }
  }

  private void evaluateBlock(byte[] results) {
    overflow = read(ShreddedPath.OVERFLOW);
    ShreddedPath path = ShreddedPath.ROOT;
    for (String step : steps) {
      path = path.child(step);
    }
    Subcolumn values = evaluate(path, predicate, results);
    if (values != null && predicate instanceof JsonPredicates.Contains contains) {
      retainContaining(path, values, contains, results);
    }
    if (overflow != null) {
      ShreddedPath prefix = ShreddedPath.ROOT;
      for (String step : steps) {
        markOverflow(prefix.hash(), results);
        if (JsonPathReader.index(step) >= MAX_ELEMENTS) {
          markOverflow(prefix.hashOfChild(ShreddedPath.step(MAX_ELEMENTS)), results);
        }
        prefix = prefix.child(step);
      }
      markOverflow(path.hash(), results);
    }
  }

  /// Evaluates a path as if the overflow list were empty, and returns its subcolumn, if it has one.
  private @Nullable Subcolumn evaluate(
      ShreddedPath path, JsonPathReader.ValuePredicate test, byte[] results) {
    ByteBuffer stored = read(path);
    if (stored == null) {
      Arrays.fill(results, RowResults.of(test.whenMissing()));
      return null;
    }
    Subcolumn values = new Subcolumn(stored);
    byte[] byCode = DictionaryFilter.evaluate(test, values, wantedRows);
    if (values.stringLimit() < Integer.MAX_VALUE) {
      decideTruncated(test, values, byCode);
    }
    values.translate(byCode, results);
    return values;
  }

  /// Decides truncated strings by reading them from their documents, which are not parsed for that.
  private void decideTruncated(
      JsonPathReader.ValuePredicate test, Subcolumn values, byte[] byCode) {
    // The documents are read in the order of their rows, in which they are stored.
    int[] codeByRow = new int[blockRows];
    int count = 0;
    for (int code = values.start(Subcolumn.STRING); code < values.codes(); code++) {
      Subcolumn.Literal literal = byCode[code] == UNDECIDED ? values.literalOf(code) : null;
      if (literal != null) {
        codeByRow[literal.row()] = code;
        count++;
      }
    }
    if (count == 0 || count > LITERALS_PER_DOCUMENT * wantedRows) {
      return;
    }
    for (int row = 0; row < blockRows; row++) {
      int code = codeByRow[row];
      ByteBuffer document =
          code == 0 ? null : documents.apply(shredded.firstRow() + block * blockRows + row);
      if (document != null) {
        Subcolumn.Literal literal = Objects.requireNonNull(values.literalOf(code));
        int start = document.arrayOffset() + document.position();
        int from = start + literal.from();
        int to = start + literal.to();
        byCode[code] =
            RowResults.of(
                (test instanceof JsonPredicates.Matches matches && !literal.hasEscapes())
                    ? matches.pattern.matches(document.array(), from + 1, to - 1)
                    : JsonPathReader.evaluate(document.array(), from, to, List.of(), test));
      }
    }
  }

  private @Nullable ByteBuffer read(ShreddedPath path) {
    ByteBuffer stored = shredded.find(directory, path, block);
    bytesRead += stored == null ? 0 : stored.limit();
    return stored;
  }

  /// Narrows `results`, which marks the arrays, by testing the elements one position at a time.
  private void retainContaining(
      ShreddedPath path, Subcolumn arrays, JsonPredicates.Contains contains, byte[] results) {
    int end = arrays.end(Subcolumn.ARRAY);
    if (end == arrays.start(Subcolumn.ARRAY)) {
      return;
    }
    long longest = arrays.value(Subcolumn.ARRAY, end - 1) / 2;
    byte[] element = new byte[results.length];
    byte[] found = new byte[results.length];
    for (JsonPredicates.In wanted : contains.elementTests) {
      WorkScope.checkCancelled();
      Arrays.fill(found, RowResults.NO);
      for (int i = 0; i < longest && i <= MAX_ELEMENTS; i++) {
        ShreddedPath position = path.child(ShreddedPath.step(i));
        evaluate(position, wanted, element);
        markOverflow(position.hash(), element);
        RowResults.or(found, element);
      }
      RowResults.and(results, found);
    }
  }

  private void markOverflow(int hash, byte[] results) {
    ByteBuffer entries = overflow;
    if (entries == null) {
      return;
    }
    int count = entries.limit() / Integer.BYTES;
    int first = ShreddedPath.overflowEntry(hash, /* row= */ 0);
    for (int i = Subcolumn.search(0, count, at -> entries.getInt(Integer.BYTES * at) >= first);
        i < count;
        i++) {
      long row = (long) entries.getInt(Integer.BYTES * i) - first;
      if (row >= results.length) {
        break;
      }
      results[(int) row] = UNDECIDED;
    }
  }
}
