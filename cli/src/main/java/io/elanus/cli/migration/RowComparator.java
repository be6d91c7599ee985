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
    if (original.isNull(row) || copy.isNull(copyRow)) {
      return original.isNull(row) == copy.isNull(copyRow);
    }
    if (!original.type().isVariableWidth()) {
      return original.sliceAt(row).mismatch(copy.sliceAt(copyRow)) < 0;
    }
    if (Arrays.equals(original.bytesAt(row), copy.bytesAt(copyRow))) {
      return true;
    }
    // The servers may format the same value differently.
    FieldSchema field = schema.field(named.name());
    if (field == null || !(field.type() == DataType.JSON || field.type().isStringEncoded())) {
      return false;
    }
    String left = original.stringAt(row);
    String right = copy.stringAt(copyRow);
    return field.type() == DataType.JSON
        ? ExactJson.DOUBLE
            .read(left.isEmpty() ? "null" : left)
            .equals(ExactJson.DOUBLE.read(right.isEmpty() ? "null" : right))
        : StringEncodedTypes.isSameValue(field.type(), left, right);
  }
}
