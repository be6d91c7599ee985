package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.json.JsonSortKeys;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.role.proxy.read.OrderBy;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.RowOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The validated `order_by_fields` of a search. The top hits are selected by score as usual and
/// then sorted by fields, JSON paths or dynamic keys.
record SearchOrder(List<Key> keys) {
  record Key(FieldRef fieldRef, OrderBy order) {}

  /// Returns the order, or null if the parameter is absent.
  static @Nullable SearchOrder parse(Map<String, String> params, CollectionSchema schema) {
    List<Key> keys = new ArrayList<>();
    for (OrderBy order : OrderBy.parseAll(params, /* errorVerb= */ "expected")) {
      keys.add(new Key(fieldRef(order, schema), order));
    }
    return keys.isEmpty() ? null : new SearchOrder(keys);
  }

  private static FieldRef fieldRef(OrderBy order, CollectionSchema schema) {
    String name = order.name();
    FieldSchema field = schema.field(name);
    if (field != null && !field.type().isOrderable()) {
      throw DbException.invalid(
          "order_by field '"
              + name
              + "' has unsortable type "
              + field.type().wireName()
              + "; supported types: bool, int8/16/32/64, float, double, string, varchar; for JSON"
              + " fields use path syntax like field[\"key\"]");
    }
    return order.resolve(schema);
  }

  /// Adds the sort fields to `fields`.
  void addFields(List<FieldId> fields) {
    for (Key key : keys) {
      if (!fields.contains(key.fieldRef.id())) {
        fields.add(key.fieldRef.id());
      }
    }
  }

  /// Sorts the hits of each query and applies `offset` and `limit`. Ties stay in score order. A
  /// group stays contiguous and is sorted by its best hit.
  RankedRows page(RankedRows hits, @Nullable GroupPlan grouping, int offset, int limit) {
    List<RowOrder.SortKey> sortKeys = new ArrayList<>();
    for (Key key : keys) {
      FieldRef by = key.fieldRef;
      var input = Reduction.Input.of(by.field(), by.path(), Reduction.Encoding.SORT_KEY);
      Column values = JsonSortKeys.encode(input, hits.column(by.field()));
      sortKeys.add(new RowOrder.SortKey(values, key.order.descending(), key.order.nullsFirst()));
    }
    Column groups = grouping == null ? null : grouping.key().valuesOf(hits::column);
    return RowOrder.page(hits, sortKeys, groups, offset, limit);
  }
}
