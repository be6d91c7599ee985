package io.elanus.engine.text.fuzzy;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;

/// A growing set of strings in one block of memory.
///
/// A node is a `long` with, from the lowest bits: its UTF-16 code unit (16), whether a string ends
/// at it (1), the number of its children (17), and the index of the first (30). The children are
/// adjacent and sorted. Their room is a power of two, and they move when it is full.
///
/// Not thread-safe.
final class TermTrie {
  private static final long IS_END = 1 << 16;
  private static final int COUNT_SHIFT = 17;
  private static final int FIRST_SHIFT = 34;
  private static final int MAX_NODES = 1 << 30;
  private static final int MIN_NODES = 64;

  private final TermDictionary.Memory memory;
  private MemorySegment nodes;

  /// The used nodes, of which the first is the root.
  private int size = 1;

  TermTrie(TermDictionary.Memory memory) {
    this.memory = memory;
    this.nodes = memory.grow(MemorySegment.NULL, (long) Long.BYTES * MIN_NODES);
  }

  private long node(int index) {
    return nodes.getAtIndex(JAVA_LONG, index);
  }

  private static int firstChild(long node) {
    return (int) (node >>> FIRST_SHIFT);
  }

  private static int childCount(long node) {
    return (int) (node >>> COUNT_SHIFT) & ((1 << (FIRST_SHIFT - COUNT_SHIFT)) - 1);
  }

  /// Returns the index of a child, or the complement of its place among the children.
  private int findChild(long parent, char label) {
    int first = firstChild(parent);
    int low = 0;
    int high = childCount(parent) - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      char found = (char) node(first + middle);
      if (found == label) {
        return first + middle;
      } else if (found < label) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return ~low;
  }

  /// Returns the node at which `text` ends, or 0 if there is none.
  private long find(String text) {
    int index = 0;
    for (int i = 0; i < text.length() && index >= 0; i++) {
      index = findChild(node(index), text.charAt(i));
    }
    return index < 0 ? 0 : node(index);
  }

  boolean contains(String text) {
    return (find(text) & IS_END) != 0;
  }

  /// Adds a string. If there is no memory for it, the set stays valid.
  void add(String text) {
    int index = 0;
    for (int i = 0; i < text.length(); i++) {
      int child = findChild(node(index), text.charAt(i));
      index = child >= 0 ? child : addChild(index, ~child, text.charAt(i));
    }
    nodes.setAtIndex(JAVA_LONG, index, node(index) | IS_END);
  }

  private int addChild(int parent, int place, char label) {
    long node = node(parent);
    int count = childCount(node);
    int first = firstChild(node);
    int moved = Integer.bitCount(count) <= 1 ? allocate(Math.max(1, 2 * count)) : first;
    copy(first, moved, place);
    copy(first + place, moved + place + 1, count - place);
    nodes.setAtIndex(JAVA_LONG, moved + place, label);
    long own = node & ((1 << COUNT_SHIFT) - 1);
    nodes.setAtIndex(
        JAVA_LONG, parent, own | (count + 1L) << COUNT_SHIFT | (long) moved << FIRST_SHIFT);
    return moved + place;
  }

  private void copy(long from, long to, long count) {
    MemorySegment.copy(nodes, Long.BYTES * from, nodes, Long.BYTES * to, Long.BYTES * count);
  }

  private int allocate(int count) {
    long needed = (long) size + count;
    if (needed > MAX_NODES) {
      throw DbException.withMessageSuffix(
          ErrorCode.MEMORY_LIMIT_EXCEEDED,
          "a segment has too many distinct terms for a dictionary");
    }
    if (Long.BYTES * needed > nodes.byteSize()) {
      nodes = memory.grow(nodes, Long.BYTES * (needed + needed / 4));
    }
    size += count;
    return size - count;
  }

  /// Passes the strings that start with `prefix` and are longer to `out`.
  void complete(String prefix, Consumer<String> out) {
    complete(find(prefix), new StringBuilder(prefix), out);
  }

  private void complete(long parent, StringBuilder path, Consumer<String> out) {
    int length = path.length();
    for (int i = firstChild(parent), end = i + childCount(parent); i < end; i++) {
      long node = node(i);
      path.append((char) node);
      if ((node & IS_END) != 0) {
        out.accept(path.toString());
      }
      complete(node, path, out);
      path.setLength(length);
    }
  }

  /// Passes the strings that `automaton` accepts to `out`, with their edits.
  void intersect(LevenshteinNfa automaton, ObjIntConsumer<String> out) {
    char[] path = new char[2 * (FuzzyTerm.MAX_EDITED_LENGTH + FuzzyTerm.MAX_EDITS + 1)];
    intersect(node(0), automaton, path, /* length= */ 0, /* depth= */ 0, out);
  }

  /// The parent's path has `length` characters, and `depth` complete code points.
  private void intersect(
      long parent,
      LevenshteinNfa automaton,
      char[] path,
      int length,
      int depth,
      ObjIntConsumer<String> out) {
    if (length == 1) {
      WorkScope.checkCancelled();
    }
    boolean followsHigh = Character.isHighSurrogate((char) parent);
    for (int i = firstChild(parent), end = i + childCount(parent); i < end; i++) {
      long node = node(i);
      char label = (char) node;
      path[length] = label;
      if (!followsHigh && Character.isHighSurrogate(label)) {
        intersect(node, automaton, path, length + 1, depth, out);
      } else if (automaton.step(
          depth,
          followsHigh && Character.isLowSurrogate(label)
              ? Character.toCodePoint((char) parent, label)
              : label)) {
        int edits = (node & IS_END) == 0 ? -1 : automaton.edits(depth + 1);
        if (edits >= 0) {
          out.accept(new String(path, 0, length + 1), edits);
        }
        intersect(node, automaton, path, length + 1, depth + 1, out);
      }
    }
  }

  long sizeBytes() {
    return nodes.byteSize();
  }
}
