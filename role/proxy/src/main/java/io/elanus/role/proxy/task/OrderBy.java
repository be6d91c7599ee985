package io.elanus.role.proxy.task;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.check.RequestParams;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// One element of `order_by_fields`.
///
/// Immutable.
///
/// @param name a field, a JSON path or an aggregate, not yet resolved against the schema
record OrderBy(String name, boolean descending, boolean nullsFirst) {

  /// `order_by_fields`, as `field[:direction[:nulls]]` with commas; empty without any. `wanted`
  /// stands before the legal directions in the error about another one.
  static List<OrderBy> orders(Map<String, String> params, String wanted) {
    return RequestParams.list(params, "order_by_fields").stream()
        .map(text -> order(text, wanted))
        .toList();
  }

  private static OrderBy order(String text, String wanted) {
    int place = text.lastIndexOf(']') + 1; // Keys of a JSON place may hold a colon.
    String[] parts = text.substring(place).split(":", -1);
    parts[0] = text.substring(0, place) + parts[0];
    String name = parts[0].strip();
    String direction = parts.length < 2 ? "" : parts[1].strip().toLowerCase(Locale.ROOT);
    boolean descending =
        switch (direction) {
          case "", "asc", "ascending" -> false;
          case "desc", "descending" -> true;
          default ->
              throw DbException.invalid(
                  "invalid order direction '"
                      + direction
                      + "' for field '"
                      + name
                      + "', "
                      + wanted
                      + " 'asc' or 'desc'");
        };
    String nulls = parts.length < 3 ? "" : parts[2].strip().toLowerCase(Locale.ROOT);
    return switch (nulls) {
      case "" -> new OrderBy(name, descending, descending);
      case "nulls_first" -> new OrderBy(name, descending, true);
      case "nulls_last" -> new OrderBy(name, descending, false);
      default ->
          throw DbException.invalid(
              "invalid null ordering '" + nulls + "', must be 'nulls_first' or 'nulls_last'");
    };
  }
}
