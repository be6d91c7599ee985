package io.elanus.engine.expr.eval;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.source.ColumnSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A batch with indexes over some of its columns.
record IndexedSource(ColumnBatch batch, Map<FieldId, List<ScalarIndex>> indexesByField)
    implements ColumnSource {

  private static final String[] CASTS = {
    "BOOL", "DOUBLE", "VARCHAR", "ARRAY_BOOL", "ARRAY_DOUBLE", "ARRAY_VARCHAR", "JSON", "JSON"
  };

  /// Indexes each column with probability 3/4 and random parameters. JSON columns get three
  /// indexes.
  static IndexedSource of(CollectionSchema schema, ColumnBatch batch, Rng rng) {
    Map<FieldId, List<ScalarIndex>> indexesByField = new TreeMap<>();
    for (FieldSchema field : schema.fields()) {
      Column column = batch.column(field.id());
      if (column == null || rng.nextInt(4) == 0) {
        continue;
      }
      List<ScalarIndex> indexes = new ArrayList<>();
      for (int n = field.type() == DataType.JSON ? 3 : 1; n > 0; n--) {
        indexes.add(
            ScalarIndexBuilder.build(
                field, column, params(field.type(), rng), Workspace.UNTRACKED));
      }
      indexesByField.put(field.id(), indexes);
    }
    return new IndexedSource(batch, indexesByField);
  }

  private static Map<String, String> params(DataType type, Rng rng) {
    Map<String, String> params = new TreeMap<>();
    if (type == DataType.JSON) {
      params.put("json_path", List.of("", "/a", "/b", "/a/b", "/l", "/l/1").get(rng.nextInt(6)));
      params.put("json_cast_type", CASTS[rng.nextInt(CASTS.length)]);
    }
    if ((type == DataType.JSON || type == DataType.VARCHAR) && rng.nextInt(3) == 0) {
      params.put("index_type", "NGRAM");
      params.put("min_gram", Integer.toString(1 + rng.nextInt(2)));
      params.put("max_gram", Integer.toString(2 + rng.nextInt(3)));
    }
    return params;
  }

  @Override
  public int rows() {
    return batch.rows();
  }

  @Override
  public @Nullable Column column(FieldId id) {
    return batch.column(id);
  }

  @Override
  public List<ScalarIndex> indexes(FieldId id) {
    return indexesByField.getOrDefault(id, List.of());
  }
}
