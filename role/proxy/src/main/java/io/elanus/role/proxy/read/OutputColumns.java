package io.elanus.role.proxy.read;

import io.elanus.base.column.Column;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.reduce.DynamicKeys;
import io.elanus.role.proxy.reduce.RankedRows;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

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
              field, field.isDynamic() ? dynamic(collection, outputs, column) : column));
    }
    return columns;
  }

  /// A key that a field has adopted is returned only on request, because writes to the field leave
  /// it outdated, and a row with both could not be inserted again.
  private static Column dynamic(CachedCollection collection, OutputPlan outputs, Column stored) {
    if (!outputs.dynamicKeys().isEmpty()) {
      return DynamicKeys.trim(stored, outputs.dynamicKeys());
    }
    return DynamicKeys.without(
        stored,
        collection.schema().fields().stream()
            .filter(FieldSchema::adoptsDynamicKey)
            .map(FieldSchema::name)
            .collect(Collectors.toSet()));
  }
}
