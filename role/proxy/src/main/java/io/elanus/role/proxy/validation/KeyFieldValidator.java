package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import java.util.Map;

/// Validates the primary key, the partition key and the clustering key of a schema.
///
/// Immutable.
final class KeyFieldValidator {
  private final SchemaValidator.Limits limits;

  KeyFieldValidator(SchemaValidator.Limits limits) {
    this.limits = limits;
  }

  static void checkPrimaryKey(CollectionSchema schema) {
    FieldSchema key = null;
    for (FieldSchema field : schema.fields()) {
      if (!field.isPrimaryKey()) {
        continue;
      }
      if (key != null) {
        throw DbException.invalid(
            "there are more than one primary key, field name = "
                + key.name()
                + ", "
                + field.name());
      }
      SchemaValidator.checkKeyType(field.type().number());
      key = field;
    }
    if (key == null) {
      throw SchemaValidator.missingPrimaryKey();
    }
  }

  static void checkAutoId(CollectionSchema schema) {
    FieldSchema auto = null;
    for (FieldSchema field : schema.fields()) {
      if (!field.isAutoId()) {
        continue;
      }
      if (auto != null) {
        throw DbException.invalid(
            "only one field can speficy AutoID with true, field name = "
                + auto.name()
                + ", "
                + field.name());
      }
      if (!field.isPrimaryKey()) {
        throw DbException.invalid(
            "only primary field can speficy AutoID with true, field name = " + field.name());
      }
      auto = field;
    }
  }

  void checkPartitionKey(CollectionSchema schema, int partitions, Map<String, String> properties) {
    FieldSchema key = null;
    for (FieldSchema field : schema.fields()) {
      if (!field.flags().partitionKey()) {
        continue;
      }
      if (key != null) {
        throw DbException.invalid(
            "there are more than one partition key, field name = "
                + key.name()
                + ", "
                + field.name());
      }
      checkPartitionKey(field, partitions);
      key = field;
    }
    if (key == null && partitions != 0) {
      throw DbException.invalid(
          "num_partitions should only be specified with partition key field enabled");
    }
    if (key == null && PropertyKeys.hasPartitionKeyIsolation(properties)) {
      throw DbException.invalid(
          "partition key isolation mode is enabled but no partition key field is set. Please set"
              + " the partition key first");
    }
  }

  private void checkPartitionKey(FieldSchema field, int partitions) {
    if (field.isPrimaryKey()) {
      throw DbException.invalid("the partition key field must not be primary field");
    }
    if (field.isNullable()) {
      throw DbException.invalid("partition key field not support nullable");
    }
    if (field.type() != DataType.INT64 && field.type() != DataType.VARCHAR) {
      throw DbException.invalid("the data type of partition key should be Int64 or VarChar");
    }
    if (partitions < 0) {
      throw DbException.invalid(
          "the specified partitions should be greater than 0 if partition key is used");
    }
    if (partitions > limits.maxPartitions()) {
      throw DbException.invalid(
          "partition number ("
              + partitions
              + ") exceeds max configuration ("
              + limits.maxPartitions()
              + ")");
    }
  }

  static void checkClusteringKey(CollectionSchema schema) {
    FieldSchema key = null;
    for (FieldSchema field : schema.fields()) {
      if (!field.flags().clusteringKey()) {
        continue;
      }
      DataType type = field.type();
      if (type.isVector()) {
        throw DbException.withExactMessage(
            ErrorCode.ILLEGAL_COLLECTION_SCHEMA,
            "vector clustering key not allowed[collection=" + schema.name() + "]");
      }
      if (!isClusteringKeyType(type)) {
        throw illegalSchema(
            schema.name(),
            "clustering key field "
                + field.name()
                + " has unsupported data type "
                + type.wireName());
      }
      if (key != null) {
        throw illegalSchema(
            schema.name(),
            "there are more than one clustering key, field name = "
                + key.name()
                + ", "
                + field.name());
      }
      key = field;
    }
  }

  static void checkAddedClusteringKey(FieldSchema field, CollectionSchema schema) {
    if (!field.flags().clusteringKey()) {
      return;
    }
    if (!isClusteringKeyType(field.type())) {
      throw DbException.invalid(
          "clustering key field "
              + field.name()
              + " has unsupported data type "
              + field.type().wireName());
    }
    if (schema.fields().stream().anyMatch(other -> other.flags().clusteringKey())) {
      // The misspelling matches Milvus's message.
      throw DbException.invalid(
          "already has another clutering key field, field name: " + field.name());
    }
  }

  private static boolean isClusteringKeyType(DataType type) {
    return type.isInteger() || type.isFloating() || type == DataType.VARCHAR;
  }

  private static DbException illegalSchema(String collection, String message) {
    return DbException.withFields(ErrorCode.ILLEGAL_COLLECTION_SCHEMA, "collection", collection)
        .inContext(message);
  }
}
