package io.elanus.role.proxy.read;

import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.reduce.DynamicKeys;
import io.elanus.role.proxy.reduce.RankedRows;
import java.util.ArrayList;
import java.util.List;

/// Builds the columns of a search or query response.
public final class OutputColumns {
  private OutputColumns() {}

  /// Returns the output columns of `rows` in client format, starting with the primary key if it is
  /// an output.
  public static List<NamedColumn> build(
      CachedCollection collection,
      OutputPlan outputs,
      TimestampOptions timeOptions,
      RankedRows rows) {
    List<NamedColumn> columns = new ArrayList<>(outputs.fields().size() + 1);
    if (outputs.primaryKey()) {
      columns.add(
          new NamedColumn(
              collection.primaryKey().name(),
              /* dynamic= */ false,
              PrimaryKeyColumns.of(collection.primaryKey(), rows.keys())));
    }
    for (FieldSchema field : outputs.fields()) {
      var column = rows.column(field);
      columns.add(
          timeOptions.format(
              field, field.isDynamic() ? DynamicKeys.trim(column, outputs.dynamicKeys()) : column));
    }
    return columns;
  }
}
