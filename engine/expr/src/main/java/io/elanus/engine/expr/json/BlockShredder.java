package io.elanus.engine.expr.json;

import static io.elanus.engine.expr.json.ShreddedPath.MAX_ELEMENTS;

import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.work.WorkScope;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/// Shreds the documents of one block of [ShreddedJson] in a single pass. Reserves its memory in the
/// current [WorkScope].
///
/// Not thread-safe.
final class BlockShredder implements JsonPathReader.ValuePredicate {
  private static final int MAX_SUBCOLUMNS = 2048;

  /// A path that occurs in fewer than one in this many rows gets no subcolumn.
  private static final int MAX_ROWS_PER_VALUE = 1024;

  /// This many paths are tracked from their first occurrence. Each further group of this size needs
  /// twice as many occurrences as the one before, so rare paths cannot crowd out frequent ones.
  private static final int PATHS_PER_LEVEL = 4096;

  /// The number of high bits of a path's hash that select its counter.
  private static final int COUNTER_BITS = 16;

  /// A tracked path with its maps and its longest possible name.
  private static final int NODE_BYTES = 1024;

  /// The strings of a block may take this much per row, or a third of the documents' size.
  private static final int STRING_BYTES_PER_ROW = 128;

  /// The size of a subcolumn with one value, including its directory entry but not its name.
  private static final int HEADER_BYTES = 64;

  /// The names and headers of a block's subcolumns may exceed its documents by this much.
  private static final int SPARE_HEADER_BYTES = 8 << 10;

  private final List<Node> nodes = new ArrayList<>();
  private final Node root = track(ShreddedPath.ROOT);

  /// The occurrences of untracked paths by hash; empty until the first level is full.
  private int[] counters = {};

  private int[] overflow = {};
  private int overflowCount;
  private long documentBytes;
  private int row;

  private static final class Node {
    final ShreddedPath path;
    final Map<String, Node> children = new HashMap<>();
    final SubcolumnWriter values = new SubcolumnWriter();
    int lastRow = -1;

    Node(ShreddedPath path) {
      this.path = path;
    }
  }

  /// Adds the value at `path` of a row that is above all earlier ones.
  void add(int newRow, byte[] json, List<String> path) {
    row = newRow;
    documentBytes += json.length;
    try {
      JsonPathReader.evaluate(json, 0, json.length, path, this);
    } catch (DbException e) {
      if (e.code() != ErrorCode.DATA_INTEGRITY) {
        throw e;
      }
      // Whether a malformed document fails a filter depends on how far the filter reads.
      addOverflow(root.path.hash(), row);
    }
  }

  @Override
  public boolean whenMissing() {
    return false;
  }

  @Override
  public boolean test(JsonParser parser, JsonToken token) {
    return visit(root, parser, token);
  }

  /// Adds the current value. Like the other visitors, it leaves the parser on the value's last
  /// token and returns whether the value [exists][JsonPredicates.Exists].
  private boolean visit(Node node, JsonParser parser, JsonToken token) {
    node.lastRow = row;
    SubcolumnWriter values = node.values;
    switch (token) {
      case START_OBJECT -> {
        boolean exists = false;
        for (String name = parser.nextName(); name != null; name = parser.nextName()) {
          exists |= visitChild(node, name, parser, parser.nextToken());
        }
        values.add(row, Subcolumn.SIMPLE, exists ? Subcolumn.OBJECT : Subcolumn.EMPTY);
        return exists;
      }
      case START_ARRAY -> {
        return visitArray(node, parser);
      }
      case VALUE_STRING -> {
        if (!values.addString(row, parser)) {
          addOverflow(node.path.hash(), row);
        }
      }
      case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> {
        if (JsonPredicates.isLong(parser, token)) {
          values.add(row, Subcolumn.INTEGER, parser.getLongValue());
        } else {
          long bits = Double.doubleToLongBits(parser.getDoubleValue());
          values.add(row, Subcolumn.REAL, Subcolumn.flipNegative(bits));
        }
      }
      case VALUE_TRUE -> values.add(row, Subcolumn.SIMPLE, Subcolumn.TRUE);
      case VALUE_FALSE -> values.add(row, Subcolumn.SIMPLE, Subcolumn.FALSE);
      default -> values.add(row, Subcolumn.SIMPLE, Subcolumn.EMPTY);
    }
    return token != JsonToken.VALUE_NULL;
  }

  private boolean visitArray(Node node, JsonParser parser) {
    boolean exists = false;
    int length = 0;
    for (JsonToken next = parser.nextToken();
        next != JsonToken.END_ARRAY;
        next = parser.nextToken(), length++) {
      exists |=
          length < MAX_ELEMENTS
              ? visitChild(node, ShreddedPath.step(length), parser, next)
              : skip(parser, next);
    }
    if (length > MAX_ELEMENTS) {
      addOverflow(node.path.hashOfChild(ShreddedPath.step(MAX_ELEMENTS)), row);
    }
    node.values.add(row, Subcolumn.ARRAY, 2L * length + (exists ? 1 : 0));
    return exists;
  }

  private boolean visitChild(Node parent, String step, JsonParser parser, JsonToken token) {
    Node child = parent.children.get(step);
    if (child == null) {
      child = admit(parent, step);
    }
    if (child == null) {
      addOverflow(parent.path.hashOfChild(step), row);
    }
    // The first of duplicate keys wins.
    return (child == null || child.lastRow == row)
        ? skip(parser, token)
        : visit(child, parser, token);
  }

  private static boolean skip(JsonParser parser, JsonToken first) {
    boolean exists = false;
    int depth = 0;
    for (JsonToken token = first; ; token = parser.nextToken()) {
      depth += token.isStructStart() ? 1 : token.isStructEnd() ? -1 : 0;
      exists |= token.isScalarValue() && token != JsonToken.VALUE_NULL;
      if (depth == 0) {
        return exists;
      }
    }
  }

  /// Counts an occurrence of an untracked path, and starts to track it if it is frequent enough.
  private @Nullable Node admit(Node parent, String step) {
    int level = nodes.size() / PATHS_PER_LEVEL;
    if (level > 0) {
      if (counters.length == 0) {
        WorkScope.reserve(Integer.BYTES << COUNTER_BITS);
        counters = new int[1 << COUNTER_BITS];
      }
      int slot = parent.path.hashOfChild(step) >>> (Integer.SIZE - COUNTER_BITS);
      counters[slot]++;
      long requiredOccurrences = 2L << level;
      if (counters[slot] < requiredOccurrences) {
        return null;
      }
    }
    ShreddedPath path = parent.path.child(step);
    if (path.name().isEmpty()) {
      return null;
    }
    Node child = track(path);
    parent.children.put(step, child);
    return child;
  }

  private Node track(ShreddedPath path) {
    WorkScope.reserve(NODE_BYTES);
    nodes.add(new Node(path));
    return nodes.getLast();
  }

  private void addOverflow(int hash, int atRow) {
    if (overflowCount == overflow.length) {
      int capacity = Math.max(16, 2 * overflowCount);
      // The entries, and as much for the output.
      WorkScope.reserve(2L * Integer.BYTES * (capacity - overflowCount));
      overflow = Arrays.copyOf(overflow, capacity);
    }
    overflow[overflowCount++] = ShreddedPath.overflowEntry(hash, atRow);
  }

  /// Passes the subcolumns and the overflow list of a block of `rows` rows to `sink`, each as a
  /// function that writes it.
  void write(int rows, BiConsumer<ShreddedPath, Consumer<ByteWriter>> sink) {
    nodes.sort(Comparator.comparingInt(node -> -node.values.count()));
    List<Node> kept = new ArrayList<>();
    long room = documentBytes + SPARE_HEADER_BYTES;
    for (Node node : nodes) {
      room -= HEADER_BYTES + (long) Character.BYTES * node.path.name().length();
      if (room >= 0
          && kept.size() < MAX_SUBCOLUMNS
          && node.values.count() * MAX_ROWS_PER_VALUE >= rows) {
        kept.add(node);
      } else {
        for (int i = 0; i < node.values.count(); i++) {
          addOverflow(node.path.hash(), node.values.rowAt(i));
        }
      }
    }
    long maxStringBytes = maxStringBytes(kept, rows);
    for (Node node : kept) {
      sink.accept(node.path, out -> node.values.write(out, rows, maxStringBytes));
    }
    if (overflowCount > 0) {
      Arrays.sort(overflow, 0, overflowCount);
      sink.accept(
          ShreddedPath.OVERFLOW,
          out -> Arrays.stream(overflow, 0, overflowCount).forEach(out::i32));
    }
  }

  /// Returns a limit for the strings of each subcolumn under which all of them fit the block's.
  private long maxStringBytes(List<Node> kept, int rows) {
    long budget = Math.max((long) STRING_BYTES_PER_ROW * rows, documentBytes / 3);
    for (long limit = budget; ; limit = limit * 3 / 4) {
      long total = 0;
      for (Node node : kept) {
        total += Math.min(limit, node.values.stringBytes());
      }
      if (total <= budget) {
        return limit;
      }
    }
  }
}
