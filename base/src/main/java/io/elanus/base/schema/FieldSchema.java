package io.elanus.base.schema;

import io.elanus.base.id.FieldId;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The definition of a field.
///
/// @param id assigned by the coordinator and never reused within the collection
/// @param name unique within the collection; `struct[member]` for a member of a struct
/// @param description free text supplied by the user
/// @param type the type of the values
/// @param elementType the element type of an ARRAY or ARRAY_OF_VECTOR field, otherwise null
/// @param flags the field's roles and nullability
/// @param typeParams the client's unparsed parameters (see [TypeParamKeys]) and the internal
///   entries behind [#files], [#formerFunction] and [#dynamicKeyZone]
/// @param defaultValue replaces missing and null values on insert; null if there is none
public record FieldSchema(
    FieldId id,
    String name,
    String description,
    DataType type,
    @Nullable DataType elementType,
    Flags flags,
    Map<String, String> typeParams,
    @Nullable DefaultValue defaultValue) {
  private static final int MAX_TEXT_BYTES = 16 << 20;

  private static final String FILE_RESOURCE_PREFIX = "file_resource/";
  private static final String FORMER_FUNCTION_PREFIX = "former_function/";
  private static final String DYNAMIC_KEY_ZONE = "elanus.dynamicKeyZone";
  private static final String FORMER_INPUT = FORMER_FUNCTION_PREFIX + "input";
  private static final String FORMER_PARAM_PREFIX = FORMER_FUNCTION_PREFIX + "param/";

  /// The boolean attributes of a field.
  ///
  /// @param primaryKey whether the field identifies rows and selects their shard
  /// @param autoId whether the server generates the primary keys
  /// @param partitionKey whether the field's hash selects the partition
  /// @param clusteringKey whether clustering compaction sorts by the field
  /// @param dynamic whether this is the `$meta` field
  /// @param nullable whether values may be null
  /// @param functionOutput whether a function computes the values
  public record Flags(
      boolean primaryKey,
      boolean autoId,
      boolean partitionKey,
      boolean clusteringKey,
      boolean dynamic,
      boolean nullable,
      boolean functionOutput) {
    public static final Flags NONE = new Flags(false, false, false, false, false, false, false);
    public static final Flags PRIMARY_KEY =
        new Flags(true, false, false, false, false, false, false);
    public static final Flags AUTO_ID_PRIMARY_KEY =
        new Flags(true, true, false, false, false, false, false);
    public static final Flags PARTITION_KEY =
        new Flags(false, false, true, false, false, false, false);
    public static final Flags CLUSTERING_KEY =
        new Flags(false, false, false, true, false, false, false);
    public static final Flags DYNAMIC = new Flags(false, false, false, false, true, false, false);
    public static final Flags NULLABLE = new Flags(false, false, false, false, false, true, false);

    /// Returns a copy with `functionOutput` replaced.
    public Flags withFunctionOutput(boolean isOutput) {
      return new Flags(
          primaryKey, autoId, partitionKey, clusteringKey, dynamic, nullable, isOutput);
    }

    /// Returns a copy with `nullable` replaced.
    public Flags nullable(boolean mayBeNull) {
      return new Flags(
          primaryKey, autoId, partitionKey, clusteringKey, dynamic, mayBeNull, functionOutput);
    }
  }

  /// The default value of a field. The variant must match the field's type.
  public sealed interface DefaultValue {
    /// The default of a BOOL field.
    record Bool(boolean value) implements DefaultValue {}

    /// The default of an integer field, or of a timestamp field in epoch microseconds.
    record Integral(long value) implements DefaultValue {}

    /// The default of a FLOAT or DOUBLE field.
    record Real(double value) implements DefaultValue {}

    /// The default of a VARCHAR field, or the unparsed default of a string-encoded field.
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

  /// Estimates the heap that this definition keeps alive.
  public long heapBytes() {
    int defaultChars = defaultValue instanceof DefaultValue.Text(String text) ? text.length() : 0;
    return 2L * (name.length() + description.length() + defaultChars)
        + SharedStrings.heapBytes(typeParams);
  }

  /// Returns the vector dimension, or 0 if the field has none.
  public int dim() {
    String dim = typeParams.get(TypeParamKeys.DIM);
    return dim == null ? 0 : Integer.parseInt(dim);
  }

  /// Returns the maximum UTF-8 length of a string value or element; `Integer.MAX_VALUE` if unset.
  /// As in Milvus, a TEXT field ignores `max_length`.
  public int maxLengthBytes() {
    if (type == DataType.TEXT) {
      return MAX_TEXT_BYTES;
    }
    String length = typeParams.get(TypeParamKeys.MAX_LENGTH);
    return length == null ? Integer.MAX_VALUE : Integer.parseInt(length);
  }

  /// Returns the element type. The field must be an ARRAY or an ARRAY_OF_VECTOR.
  public DataType arrayElement() {
    return Objects.requireNonNull(elementType);
  }

  /// Returns a synthetic field that describes one element of this array field.
  public FieldSchema element() {
    return new FieldSchema(
        id, name, description, arrayElement(), null, Flags.NONE, typeParams, null);
  }

  /// Returns the maximum number of array elements; `Integer.MAX_VALUE` if unset.
  public int maxCapacity() {
    String capacity = typeParams.get(TypeParamKeys.MAX_CAPACITY);
    return capacity == null ? Integer.MAX_VALUE : Integer.parseInt(capacity);
  }

  /// Returns the object store paths of the file resources that the field's analyzers use, keyed by
  /// resource name. They are fixed when the field is created, so its tokenization never changes.
  public Map<String, String> files() {
    return paramsUnder(FILE_RESOURCE_PREFIX);
  }

  private Map<String, String> paramsUnder(String prefix) {
    Map<String, String> found = new TreeMap<>();
    typeParams.forEach((key, value) -> {
      if (key.startsWith(prefix)) {
        found.put(key.substring(prefix.length()), value);
      }
    });
    return found;
  }

  private Map<String, String> paramsWithout(String prefix) {
    Map<String, String> params = new TreeMap<>(typeParams);
    params.keySet().removeIf(key -> key.startsWith(prefix));
    return params;
  }

  /// Returns a copy with [#files] replaced.
  public FieldSchema withFiles(Map<String, String> files) {
    Map<String, String> params = paramsWithout(FILE_RESOURCE_PREFIX);
    files.forEach((name, path) -> params.put(FILE_RESOURCE_PREFIX + name, path));
    return params.equals(typeParams) ? this : withTypeParams(params);
  }

  /// Returns the embedding function that computed this field until it was dropped, or null. Its
  /// vectors remain in the rows. Its id, name and description are not kept.
  public @Nullable FunctionSchema formerFunction() {
    String input = typeParams.get(FORMER_INPUT);
    return input == null
        ? null
        : new FunctionSchema(
            /* id= */ 0,
            /* name= */ "",
            /* description= */ "",
            FunctionType.TEXT_EMBEDDING,
            List.of(input),
            List.of(name),
            paramsUnder(FORMER_PARAM_PREFIX));
  }

  /// Returns a copy with [#formerFunction] replaced.
  public FieldSchema withFormerFunction(@Nullable FunctionSchema function) {
    Map<String, String> params = paramsWithout(FORMER_FUNCTION_PREFIX);
    if (function != null) {
      params.put(FORMER_INPUT, function.inputs().getFirst());
      function.params().forEach((key, value) -> params.put(FORMER_PARAM_PREFIX + key, value));
    }
    return withTypeParams(params);
  }

  /// Returns whether the rows that predate this field show the value of their dynamic key of the
  /// same name, instead of null. Since cluster version 8.
  public boolean adoptsDynamicKey() {
    return typeParams.containsKey(DYNAMIC_KEY_ZONE);
  }

  /// Returns the time zone of adopted timestamps without an offset, which is the one that the
  /// collection had when the field was added.
  public ZoneId dynamicKeyZone() {
    return ZoneId.of(typeParams.getOrDefault(DYNAMIC_KEY_ZONE, "UTC"));
  }

  /// Returns a copy that [#adoptsDynamicKey].
  public FieldSchema adoptingDynamicKey(ZoneId zone) {
    Map<String, String> params = new TreeMap<>(typeParams);
    params.put(DYNAMIC_KEY_ZONE, zone.getId());
    return withTypeParams(params);
  }

  /// Returns a mutable copy of the type parameters without the internal entries.
  public Map<String, String> clientParams() {
    Map<String, String> params = paramsWithout(FILE_RESOURCE_PREFIX);
    params.keySet().removeIf(key -> key.startsWith(FORMER_FUNCTION_PREFIX));
    params.remove(DYNAMIC_KEY_ZONE);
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

  /// Creates a field without parameters or flags.
  public static FieldSchema of(long id, String name, DataType type) {
    return new FieldSchema(new FieldId(id), name, "", type, null, Flags.NONE, Map.of(), null);
  }
}
