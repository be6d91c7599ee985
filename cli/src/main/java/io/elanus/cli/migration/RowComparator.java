package io.elanus.cli.migration;

import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.cli.client.Page;
import io.elanus.common.ingest.ExactJson;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.StringEncodedTypes;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Compares the rows of a page with their copies from another server. Numbers and vectors are
/// compared by their bits, so NaN equals itself.
final class RowComparator {
  private final CollectionSchema schema;
  private final List<NamedColumn> originals;
  private final List<Column> copies;

  RowComparator(CollectionSchema schema, Page original, Page copy) {
    this.schema = schema;
    this.originals = original.columns();
    this.copies = originals.stream().map(each -> copy.column(each.name())).toList();
  }

  boolean isEqual(int row, int copyRow) {
    for (int i = 0; i < originals.size(); i++) {
      if (!isEqual(originals.get(i), row, copies.get(i), copyRow)) {
        return false;
      }
    }
    return true;
  }

  private boolean isEqual(NamedColumn named, int row, Column copy, int copyRow) {
    Column original = named.column();
    boolean hasNull = original.isNull(row) || copy.isNull(copyRow);
    if (!hasNull
        && (original.type().isVariableWidth()
            ? Arrays.equals(original.bytesAt(row), copy.bytesAt(copyRow))
            : original.sliceAt(row).mismatch(copy.sliceAt(copyRow)) < 0)) {
      return true;
    }
    FieldSchema field = schema.field(named.name());
    if (field != null && field.type() == DataType.JSON) {
      return Objects.equals(json(field, original, row), json(field, copy, copyRow));
    }
    if (hasNull) {
      // The target computes the output of a function that the source has yet to fill in.
      return original.isNull(row)
          && (copy.isNull(copyRow) || (field != null && field.flags().functionOutput()));
    }
    // The servers may format the same value differently.
    return field != null
        && field.type().isStringEncoded()
        && StringEncodedTypes.isSameValue(
            field.type(), original.stringAt(row), copy.stringAt(copyRow));
  }

  /// Returns a JSON value by its meaning. An insert stores the forms of a missing one alike.
  private static @Nullable JsonNode json(FieldSchema field, Column column, int row) {
    String text = column.isNull(row) ? "" : column.stringAt(row);
    if (field.isDynamic() && (text.isEmpty() || text.equals("null"))) {
      return ExactJson.DOUBLE.read("{}");
    }
    return text.isEmpty() && field.isNullable()
        ? null
        : ExactJson.DOUBLE.read(text.isEmpty() ? "null" : text);
  }
}
