package io.elanus.wire.meta;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import java.util.Locale;

/// Declares the [version][SegmentIndexMeta#version] that a build gives an index file. A file with a
/// lower version is *retired*: the coordinator rebuilds it in the background.
///
/// Raise a version only if the new structure is worth rebuilding every existing index of its type.
public final class IndexVersions {
  /// Below this dimension, only IVF_RABITQ has codes, and AUTOINDEX is an HNSW graph.
  private static final int MIN_CLUSTERED_DIM = 32;

  /// The version of every index type in the first release.
  static final int FIRST = 1;

  private IndexVersions() {}

  /// Returns the version of the files that are built for `index`. No type has changed so far.
  public static int current(IndexMeta index) {
    return FIRST;
  }

  /// Returns whether the files of `index` on `field` hold only clustered codes, whatever the recall
  /// target.
  public static boolean isClustered(IndexMeta index, FieldSchema field) {
    String type = IndexParamKeys.indexType(index.buildParams());
    return hasCodes(index, field)
        && (type.equalsIgnoreCase("AUTOINDEX") || type.equalsIgnoreCase("IVF_RABITQ"));
  }

  /// Returns whether the files of `index` on `field` hold clustered codes, alone or in addition to
  /// the structure of their type.
  public static boolean hasCodes(IndexMeta index, FieldSchema field) {
    DataType type = field.type() == DataType.ARRAY_OF_VECTOR ? field.arrayElement() : field.type();
    if (!type.isVector() || type.isVariableWidth() || type == DataType.BINARY_VECTOR) {
      return false;
    }
    return switch (IndexParamKeys.indexType(index.buildParams()).toUpperCase(Locale.ROOT)) {
      case "FLAT" -> false;
      case "IVF_RABITQ" -> true;
      default -> field.dim() >= MIN_CLUSTERED_DIM;
    };
  }

  /// Returns whether the codes of AUTOINDEX can serve `index` on `field`.
  public static boolean suitsCodes(IndexMeta index, FieldSchema field) {
    return hasCodes(index, field) && field.dim() >= MIN_CLUSTERED_DIM;
  }
}
