package io.elanus.base.schema;

import io.elanus.base.error.DbException;

/// The kinds of functions, with their numbers and names in Milvus's `schema.proto`.
public enum FunctionType {
  UNKNOWN(0, "Unknown"),
  /// Computes term frequencies for full-text search.
  BM25(1, "BM25"),
  TEXT_EMBEDDING(2, "TextEmbedding"),
  RERANK(3, "Rerank"),
  MIN_HASH(4, "MinHash");

  private final int number;
  private final String wireName;

  FunctionType(int number, String wireName) {
    this.number = number;
    this.wireName = wireName;
  }

  public int number() {
    return number;
  }

  public String wireName() {
    return wireName;
  }

  /// Returns the type with this number, or [#UNKNOWN].
  public static FunctionType ofNumber(int number) {
    for (FunctionType type : values()) {
      if (type.number == number) {
        return type;
      }
    }
    return UNKNOWN;
  }

  /// Returns the type with this case-sensitive protocol name.
  ///
  /// @throws DbException `PARAMETER_INVALID` if the name is unknown
  public static FunctionType ofName(String name) {
    for (FunctionType type : values()) {
      if (type.wireName.equals(name)) {
        return type;
      }
    }
    throw DbException.invalid("Unsupported function type: " + name);
  }
}
