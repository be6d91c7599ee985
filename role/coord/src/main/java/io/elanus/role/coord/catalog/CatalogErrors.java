package io.elanus.role.coord.catalog;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.Collection;

/// The catalog's answers to callers' mistakes, in the contract's shape (errors.md, section 5).
///
/// Thread-safe: stateless.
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

  public static DbException aliasConflict(String database, String name) {
    return DbException.withFields(
        ErrorCode.ALIAS_COLLECTION_NAME_CONFLICT, "database", database, "alias", name);
  }

  public static DbException aliasAlreadyExists(String database, String alias, String collection) {
    return DbException.withFields(
            ErrorCode.ALIAS_ALREADY_EXIST, "database", database, "alias", alias)
        .inContext(alias + " is alias to another collection: " + collection);
  }

  public static DbException collectionLoaded(String collection, String message) {
    return DbException.withFields(ErrorCode.COLLECTION_LOADED, "collection", collection)
        .inContext(message);
  }

  public static DbException indexNotFound(String indexName) {
    return DbException.withFields(ErrorCode.INDEX_NOT_FOUND, "indexName", indexName);
  }

  public static DbException noIndexOn(String collection) {
    return DbException.withFields(ErrorCode.INDEX_NOT_FOUND, "collection", collection);
  }

  /// Names in the form in which the contract prints lists: `[a b]`.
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
