package io.elanus.engine.segment.memory;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.analyzer.TextValues;
import io.elanus.engine.text.fuzzy.TermDictionary;
import java.lang.foreign.MemorySegment;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/// The term dictionaries of a segment. The first read that tolerates typos or a prefix in a field
/// analyzes its rows, and later ones the rows that were appended since. Other fields cost nothing.
///
/// Thread-safe.
public final class TermDictionaries {
  private final SegmentArena arena;
  private final IntSupplier rows;
  private final Function<FieldSchema, List<Column>> chunks;
  private final Map<List<FieldId>, TermDictionary> dictionaries = new ConcurrentHashMap<>();

  /// Creates an empty set for a segment with these `rows` and
  /// [chunks][io.elanus.engine.segment.Segment#chunks].
  public TermDictionaries(
      SegmentArena arena, IntSupplier rows, Function<FieldSchema, List<Column>> chunks) {
    this.arena = arena;
    this.rows = rows;
    this.chunks = chunks;
  }

  private static List<FieldId> keyOf(List<FieldSchema> inputs) {
    return inputs.stream().map(FieldSchema::id).toList();
  }

  /// Returns the number of rows that [#of] would analyze.
  public int missingRows(List<FieldSchema> inputs) {
    TermDictionary dictionary = dictionaries.get(keyOf(inputs));
    return rows.getAsInt() - (dictionary == null ? 0 : dictionary.rows());
  }

  /// Returns the dictionary of all rows so far, which is valid while the segment is retained.
  /// Blocks.
  ///
  /// @param inputs the text field and, unless its default analyzer applies to all rows, the field
  ///   that names the analyzer of each
  public TermDictionary of(List<FieldSchema> inputs) {
    TermDictionary dictionary =
        dictionaries.computeIfAbsent(keyOf(inputs), _ -> new TermDictionary(Block::new));
    int count = rows.getAsInt();
    if (dictionary.rows() < count) {
      FieldAnalyzer analyzer = FieldAnalyzer.of(inputs.getFirst());
      Values texts = new Values(chunks.apply(inputs.getFirst()));
      Values names = inputs.size() == 1 ? null : new Values(chunks.apply(inputs.getLast()));
      dictionary.addRows(
          count,
          (row, out) -> {
            try (var _ = WorkScope.temporary()) {
              (names == null ? analyzer.defaultAnalyzer() : analyzer.named(names.at(row)))
                  .tokenizeStored(texts.at(row), out);
            }
          });
    }
    return dictionary;
  }

  /// Lets later readers build the dictionaries again. The old ones stay valid, and stay allocated.
  public void discard() {
    dictionaries.clear();
  }

  public long sizeBytes() {
    return dictionaries.values().stream().mapToLong(TermDictionary::sizeBytes).sum();
  }

  /// Memory that is freed as soon as it is outgrown, because the dictionary has no readers then.
  private final class Block implements TermDictionary.Memory {
    private SegmentArena.Block current = SegmentArena.Block.EMPTY;

    @Override
    public MemorySegment grow(MemorySegment previous, long bytes) {
      SegmentArena.Block larger = arena.allocateBlock(bytes);
      larger.memory().copyFrom(previous);
      current.free().run();
      current = larger;
      return larger.memory();
    }
  }

  /// Reads the strings of consecutive columns by ascending row.
  private static final class Values {
    private final Iterator<Column> chunks;
    private @Nullable Column chunk;
    private int end;

    Values(List<Column> chunks) {
      this.chunks = chunks.iterator();
    }

    String at(int row) {
      while (chunk == null || row >= end) {
        chunk = chunks.next();
        end += chunk.rows();
      }
      return TextValues.read(chunk, row - (end - chunk.rows()));
    }
  }
}
