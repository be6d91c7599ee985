package io.elanus.cli.client;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// Rows that a query returned, as `columns`, among them the primary `keys`.
public record Page(List<NamedColumn> columns, Column keys) {
  private static final Pattern ESCAPE = Pattern.compile("\\\\(?:U(.{8})|.)");

  /// Far below the default limit of a request, because values can be larger on the wire.
  private static final long MAX_WRITE_BYTES = 8 << 20;

  private static final int MAX_WRITE_ROWS = 16_384;

  /// Returns the page of `columns`, which include the primary key `key`.
  public static Page of(List<NamedColumn> columns, String key) {
    return new Page(columns, find(columns, key).orElseThrow().column());
  }

  /// Returns the column called `name`, if there is one.
  public static Optional<NamedColumn> find(List<NamedColumn> columns, String name) {
    return columns.stream().filter(column -> column.name().equals(name)).findFirst();
  }

  public boolean has(String field) {
    return find(columns, field).isPresent();
  }

  public Column column(String field) {
    return named(field).column();
  }

  /// Like [#column], but includes the name and the declared types.
  public NamedColumn named(String field) {
    return find(columns, field).orElseThrow();
  }

  public int rows() {
    return keys.rows();
  }

  /// Returns a page with only the `selected` rows.
  public Page take(BitSet selected) {
    if (selected.cardinality() == rows()) {
      return this;
    }
    return new Page(
        columns.stream()
            .map(each ->
                new NamedColumn(
                    each.name(),
                    each.dynamic(),
                    each.type(),
                    take(each.column(), selected),
                    each.elementType()))
            .toList(),
        take(keys, selected));
  }

  /// Passes the rows to `action`, in order, in pages that each fit into one write. A server may
  /// return far more than it accepts.
  public void forEachBatch(Consumer<Page> action) {
    long bytes = columns.stream().mapToLong(each -> each.column().sizeBytes()).sum();
    if (rows() <= 1 || (bytes <= MAX_WRITE_BYTES && rows() <= MAX_WRITE_ROWS)) {
      action.accept(this);
      return;
    }
    BitSet half = new BitSet();
    half.set(0, rows() / 2);
    take(half).forEachBatch(action);
    half.flip(0, rows());
    take(half).forEachBatch(action);
  }

  private static Column take(Column column, BitSet selected) {
    ColumnBuilder builder = new ColumnBuilder(column.type(), column.dim(), selected.cardinality());
    selected.stream().forEach(row -> builder.addFrom(column, row));
    return builder.build();
  }

  /// Returns the rows whose keys are also in `other`.
  BitSet rowsWithKeysOf(Page other) {
    return matching(other, (_, _) -> true);
  }

  /// Returns the rows whose keys have different values in `other`.
  Page changedFrom(Page other) {
    return take(matching(other, (row, otherRow) -> !hasSameValues(row, other, otherRow)));
  }

  private BitSet matching(Page other, BiPredicate<Integer, Integer> condition) {
    Map<String, Integer> otherRows = new HashMap<>();
    IntStream.range(0, other.rows()).forEach(row -> otherRows.put(other.key(row), row));
    BitSet matching = new BitSet();
    for (int row = 0; row < rows(); row++) {
      Integer otherRow = otherRows.get(key(row));
      matching.set(row, otherRow != null && condition.test(row, otherRow));
    }
    return matching;
  }

  /// Returns whether `row` has the same bytes in every field as `otherRow` of `other`.
  private boolean hasSameValues(int row, Page other, int otherRow) {
    return columns.stream()
        .allMatch(each -> {
          Column ours = each.column();
          Column theirs = other.column(each.name());
          if (ours.isNull(row) || theirs.isNull(otherRow)) {
            return ours.isNull(row) == theirs.isNull(otherRow);
          }
          return ours.type().isVariableWidth()
              ? Arrays.equals(ours.bytesAt(row), theirs.bytesAt(otherRow))
              : ours.sliceAt(row).mismatch(theirs.sliceAt(otherRow)) < 0;
        });
  }

  /// Returns the key of a row as a literal of the filter language.
  public String key(int row) {
    return keys.type() == DataType.INT64
        ? Long.toString(keys.longAt(row))
        : literal(keys.stringAt(row));
  }

  /// Returns `text` as a literal of the filter language.
  public static String literal(String text) {
    StringBuilder literal = new StringBuilder("\"");
    for (int c : text.codePoints().toArray()) {
      switch (c) {
        case '"', '\\' -> literal.append('\\').append((char) c);
        case '\n' -> literal.append("\\n");
        case '\r' -> literal.append("\\r");
        // Milvus cuts a Han character to 16 bits unless it is escaped.
        default ->
            literal.append(
                Character.isBmpCodePoint(c) ? Character.toString(c) : "\\U%08X".formatted(c));
      }
    }
    return literal.append('"').toString();
  }

  /// Returns whether every key is above `literal`, a result of [#key].
  boolean isAfter(String literal) {
    int first = keyOrder()[0];
    if (keys.type() == DataType.INT64) {
      return keys.longAt(first) > Long.parseLong(literal);
    }
    String text =
        ESCAPE
            .matcher(literal.substring(1, literal.length() - 1))
            .replaceAll(escape ->
                Matcher.quoteReplacement(
                    escape.group(1) == null
                        ? escape.group().translateEscapes()
                        : Character.toString(HexFormat.fromHexDigits(escape.group(1)))));
    return Arrays.compareUnsigned(keys.bytesAt(first), text.getBytes(StandardCharsets.UTF_8)) > 0;
  }

  /// Returns the filter that matches `literals`, which are results of [#key], in `field`.
  public static String keyFilter(String field, Collection<String> literals) {
    return field + " in [" + String.join(",", literals) + "]";
  }

  /// Returns the filter that matches the keys of this page in `field`.
  public String keyFilter(String field) {
    return keyFilter(field, IntStream.range(0, rows()).mapToObj(this::key).toList());
  }

  /// Returns the largest key, in the server's order, as [#key] does. The page must not be empty.
  public String lastKey() {
    int last = 0;
    for (int row = 1; row < rows(); row++) {
      last = compareKeys(row, this, last) > 0 ? row : last;
    }
    return key(last);
  }

  /// Returns the rows in the order of their keys, which is normally their own.
  public int[] keyOrder() {
    IntStream all = IntStream.range(0, rows());
    return IntStream.range(1, rows()).allMatch(row -> compareKeys(row - 1, this, row) <= 0)
        ? all.toArray()
        : all.boxed().sorted((a, b) -> compareKeys(a, this, b)).mapToInt(row -> row).toArray();
  }

  /// Compares two keys as the servers do, which order strings by their UTF-8 bytes.
  public int compareKeys(int row, Page other, int otherRow) {
    return keys.type() == DataType.INT64
        ? Long.compare(keys.longAt(row), other.keys.longAt(otherRow))
        : Arrays.compareUnsigned(keys.bytesAt(row), other.keys.bytesAt(otherRow));
  }
}
