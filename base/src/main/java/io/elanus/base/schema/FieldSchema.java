package io.elanus.base.schema;

import io.elanus.base.id.FieldId;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// One field of a collection. Parameters keep the client's text (`dim`, `max_length`,
/// `max_capacity`, `mmap.enabled` ...); those of [#files] are the server's own.
///
/// Immutable.
public record FieldSchema(
    FieldId id,
    String name,
    String description,
    DataType type,
    @Nullable DataType elementType,
    Flags flags,
    Map<String, String> typeParams,
    @Nullable DefaultValue defaultValue) {
  private static final String FILE_RESOURCE_PREFIX = "file_resource/";

  /// What a field is in its collection.
  public record Flags(
      boolean primaryKey,
      boolean autoId,
      boolean partitionKey,
      boolean clusteringKey,
      boolean dynamic,
      boolean nullable,
      boolean functionOutput) {
    public static final Flags NONE = new Flags(false, false, false, false, false, false, false);

    /// The same of a field that a function computes, or that none does.
    public Flags withFunctionOutput(boolean isOutput) {
      return new Flags(
          primaryKey, autoId, partitionKey, clusteringKey, dynamic, nullable, isOutput);
    }

    /// The same of a field that may be null, or not.
    public Flags nullable(boolean mayBeNull) {
      return new Flags(
          primaryKey, autoId, partitionKey, clusteringKey, dynamic, mayBeNull, functionOutput);
    }
  }

  /// A default value in its wire form: exactly the member that fits the type is meaningful.
  public sealed interface DefaultValue {
    record Bool(boolean value) implements DefaultValue {}

    record Integral(long value) implements DefaultValue {}

    record Real(double value) implements DefaultValue {}

    record Text(String value) implements DefaultValue {
      public Text {
        value = SharedStrings.of(value);
      }
    }
  }

  public FieldSchema {
    description = SharedStrings.of(description);
    typeParams = SharedStrings.of(typeParams);
  }

  public boolean isPrimaryKey() {
    return flags.primaryKey();
  }

  public boolean isAutoId() {
    return flags.autoId();
  }

  public boolean isDynamic() {
    return flags.dynamic();
  }

  public boolean isNullable() {
    return flags.nullable();
  }

  /// Dimension of a vector field; 0 for other types.
  public int dim() {
    String dim = typeParams.get(TypeParamKeys.DIM);
    return dim == null ? 0 : Integer.parseInt(dim);
  }

  /// `max_length` in bytes of a VARCHAR field (or VARCHAR elements); `Integer.MAX_VALUE` when
  /// unset.
  public int maxLengthBytes() {
    String length = typeParams.get(TypeParamKeys.MAX_LENGTH);
    return length == null ? Integer.MAX_VALUE : Integer.parseInt(length);
  }

  /// What an ARRAY or ARRAY_OF_VECTOR field holds.
  public DataType arrayElement() {
    return Objects.requireNonNull(elementType);
  }

  /// What one element of an ARRAY or ARRAY_OF_VECTOR field would be as a field.
  public FieldSchema element() {
    return new FieldSchema(
        id, name, description, arrayElement(), null, Flags.NONE, typeParams, null);
  }

  /// `max_capacity`, the most elements of an ARRAY field's value; `Integer.MAX_VALUE` when unset.
  public int maxCapacity() {
    String capacity = typeParams.get(TypeParamKeys.MAX_CAPACITY);
    return capacity == null ? Integer.MAX_VALUE : Integer.parseInt(capacity);
  }

  /// Where the contents lie of the file resources that the field's analyzers use, by their names.
  /// The field keeps that from when it was made, so its texts give the same terms for ever.
  public Map<String, String> files() {
    Map<String, String> files = new TreeMap<>();
    typeParams.forEach((key, path) -> {
      if (key.startsWith(FILE_RESOURCE_PREFIX)) {
        files.put(key.substring(FILE_RESOURCE_PREFIX.length()), path);
      }
    });
    return files;
  }

  /// The field with these [#files] and no others.
  public FieldSchema withFiles(Map<String, String> files) {
    Map<String, String> params = clientParams();
    files.forEach((name, path) -> params.put(FILE_RESOURCE_PREFIX + name, path));
    return params.equals(typeParams) ? this : withTypeParams(params);
  }

  /// The parameters without the server's own.
  public Map<String, String> clientParams() {
    Map<String, String> params = new TreeMap<>(typeParams);
    params.keySet().removeIf(key -> key.startsWith(FILE_RESOURCE_PREFIX));
    return params;
  }

  public FieldSchema withId(FieldId newId) {
    return new FieldSchema(
        newId, name, description, type, elementType, flags, typeParams, defaultValue);
  }

  public FieldSchema withName(String newName) {
    return new FieldSchema(
        id, newName, description, type, elementType, flags, typeParams, defaultValue);
  }

  public FieldSchema withDescription(String newDescription) {
    return new FieldSchema(
        id, name, newDescription, type, elementType, flags, typeParams, defaultValue);
  }

  public FieldSchema withTypeParams(Map<String, String> newParams) {
    return new FieldSchema(
        id, name, description, type, elementType, flags, newParams, defaultValue);
  }

  public FieldSchema withFlags(Flags newFlags) {
    return new FieldSchema(
        id, name, description, type, elementType, newFlags, typeParams, defaultValue);
  }

  /// A field with no parameters and no flags.
  public static FieldSchema of(long id, String name, DataType type) {
    return new FieldSchema(new FieldId(id), name, "", type, null, Flags.NONE, Map.of(), null);
  }
}
