package io.elanus.role.proxy.api;

import io.elanus.common.ingest.NamedColumn;
import java.util.List;
import java.util.Map;

/// An insert, upsert, update or delete, not yet validated.
///
/// Immutable.
public sealed interface WriteRequest {
  /// Returns the name of the database.
  String database();

  /// Returns the name or an alias of the collection.
  String collection();

  /// Returns the partition name. An empty name means the default partition for an insert or upsert,
  /// and all partitions for an update or delete. It must be empty if the collection has a partition
  /// key.
  String partition();

  /// Inserts rows.
  ///
  /// @param rowCount the declared number of rows, which every column must have
  /// @param schemaTimestamp identifies the schema that the client used by the `update_timestamp`
  ///   that DescribeCollection returned with it; 0 to skip the check for a stale schema
  record Insert(
      String database,
      String collection,
      String partition,
      List<NamedColumn> columns,
      int rowCount,
      long schemaTimestamp)
      implements WriteRequest {}

  /// Replaces rows by primary key. `columns` and `rowCount` are as in [Insert].
  record Upsert(
      String database,
      String collection,
      String partition,
      List<NamedColumn> columns,
      int rowCount,
      Options options)
      implements WriteRequest {
    /// The options of an upsert.
    ///
    /// @param schemaTimestamp as in [Insert]
    /// @param partial whether omitted fields keep their stored values
    /// @param arrayOps the operations that a partial upsert applies to stored arrays, by field name
    public record Options(long schemaTimestamp, boolean partial, Map<String, ArrayOp> arrayOps) {}
  }

  /// Gives new `values` to the rows that match `filter`. `templates` and `params` are as in
  /// [Delete].
  ///
  /// @param values a column of one row for each field to change
  record Update(
      String database,
      String collection,
      String partition,
      String filter,
      Map<String, TemplateArgument> templates,
      Map<String, String> params,
      List<NamedColumn> values)
      implements WriteRequest {}

  /// Deletes the rows that match `expression`, whose `{name}` placeholders are bound by
  /// `templates`.
  ///
  /// @param params the options of the filter, such as `timezone`
  record Delete(
      String database,
      String collection,
      String partition,
      String expression,
      Map<String, TemplateArgument> templates,
      Map<String, String> params)
      implements WriteRequest {
    /// Creates a delete without options.
    public Delete(
        String database,
        String collection,
        String partition,
        String expression,
        Map<String, TemplateArgument> templates) {
      this(database, collection, partition, expression, templates, Map.of());
    }
  }
}
