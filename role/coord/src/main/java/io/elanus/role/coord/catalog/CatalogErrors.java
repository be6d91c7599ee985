package io.elanus.role.coord.catalog;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.Collection;

/// Creates catalog errors with Milvus's codes and message formats, on which clients match.
public final class CatalogErrors {
  private CatalogErrors() {}

  static DbException databaseNotFound(String database) {
    return DbException.withFields(ErrorCode.DATABASE_NOT_FOUND, "database", database).asInput();
  }

  public static DbException collectionNotFound(String database, Object collection) {
    return DbException.withFields(
            ErrorCode.COLLECTION_NOT_FOUND, "database", database, "collection", collection)
        .asInput();
  }

  public static DbException resourceGroupNotFound(String group) {
    return DbException.withFields(ErrorCode.RESOURCE_GROUP_NOT_FOUND, "rg", group);
  }

  public static DbException partitionNotFound(String partition) {
    return DbException.withFields(ErrorCode.PARTITION_NOT_FOUND, "partition", partition).asInput();
  }

  public static DbException aliasNotFound(String database, String alias) {
    return DbException.withFields(ErrorCode.ALIAS_NOT_FOUND, "database", database, "alias", alias)
        .asInput();
  }

  /// Returns the error for a name that would be both an alias and a collection.
  public static DbException aliasConflict(String database, String name) {
    return DbException.withFields(
        ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT, "database", database, "alias", name);
  }

  /// Returns the error for an alias that already points to `collection`.
  public static DbException aliasAlreadyExists(String database, String alias, String collection) {
    return DbException.withFields(
            ErrorCode.ALIAS_ALREADY_EXIST, "database", database, "alias", alias)
        .inContext(alias + " is alias to another collection: " + collection);
  }

  /// Returns the error for an operation that requires a released collection.
  public static DbException collectionLoaded(String collection, String message) {
    return DbException.withFields(ErrorCode.COLLECTION_LOADED, "collection", collection)
        .inContext(message);
  }

  public static DbException indexNotFound(String indexName) {
    return DbException.withFields(ErrorCode.INDEX_NOT_FOUND, "indexName", indexName);
  }

  /// Returns the error for loading a collection that has no index.
  public static DbException noIndexOn(String collection) {
    return DbException.withFields(ErrorCode.INDEX_NOT_FOUND, "collection", collection);
  }

  /// Formats names as Milvus's messages do: `[a b]`.
  public static String formatList(Collection<String> names) {
    return "[" + String.join(" ", names) + "]";
  }

  public static DbException notEnoughNodes(String group, int current, int expected) {
    return DbException.withFields(
        ErrorCode.RESOURCE_GROUP_NODE_NOT_ENOUGH,
        "rg",
        group,
        "currentNodeNum",
        current,
        "expectedNodeNum",
        expected);
  }
}
