package io.elanus.base.schema;

/// The keys of a field's type parameters. [FieldSchema] provides the parsed values.
public final class TypeParamKeys {
  /// The dimension of a dense vector field.
  public static final String DIM = "dim";

  /// The maximum length of a VARCHAR value or array element, in UTF-8 bytes.
  public static final String MAX_LENGTH = "max_length";

  /// The maximum number of elements in an array.
  public static final String MAX_CAPACITY = "max_capacity";

  /// Enables text match filters on a VARCHAR or TEXT field.
  public static final String ENABLE_MATCH = "enable_match";

  private TypeParamKeys() {}
}
