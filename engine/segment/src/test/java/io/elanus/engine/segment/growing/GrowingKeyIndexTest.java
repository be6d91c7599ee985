package io.elanus.engine.segment.growing;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.memory.SegmentArena;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests [GrowingKeyIndex] on top of [GrowingChunks].
class GrowingKeyIndexTest {
  private static final int ROWS = 600;
  private static final int DISTINCT_KEYS = 300;

  @Test
  void findsStringKeysOfEveryLengthNewestFirst() {
    FieldSchema field = SegmentFixtures.schema(/* stringKeys= */ true).primaryKey();
    ColumnBuilder builder = new ColumnBuilder(DataType.VARCHAR, 0, ROWS);
    for (int row = 0; row < ROWS; row++) {
      builder.addBytes(key(row).getBytes(StandardCharsets.UTF_8));
    }
    Column keys = builder.build();
    try (SegmentArena arena = new SegmentArena(MemoryBudget.unlimited())) {
      ReadEpochs epochs = new ReadEpochs();
      GrowingChunks chunks = new GrowingChunks(List.of(field), arena, epochs);
      GrowingKeyIndex index = new GrowingKeyIndex(field.id(), chunks, arena, epochs);
      chunks.write(
          new ColumnBatch(ROWS, Map.of(field.id(), keys)),
          /* ts= */ 1,
          /* sourceTimeMs= */ 0,
          /* firstRow= */ 0);
      index.add(keys, 0);

      for (int row = 0; row < DISTINCT_KEYS; row++) {
        GrowingKeyIndex.Lookup lookup = index.lookup(PrimaryKeys.of(key(row)), 0);
        assertThat(List.of(lookup.next(), lookup.next(), lookup.next()))
            .containsExactly(row + DISTINCT_KEYS, row, -1);
      }
      assertThat(index.lookup(PrimaryKeys.of("absent"), 0).next()).isEqualTo(-1);
    }
  }

  /// Returns a key of `row % DISTINCT_KEYS` UTF-8 bytes, so each key occurs in two rows.
  private static String key(int row) {
    int bytes = row % DISTINCT_KEYS;
    return "é".repeat(bytes / 2) + "k".repeat(bytes % 2);
  }
}
