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

  /// Up to this many rows, AUTOINDEX has the same lists in versions 1 and 2.
  private static final int MAX_COARSE_ROWS = 65_536;

  private IndexVersions() {}

  /// Returns the version of the file that is built for `index` on `field` in a segment of `rows`.
  public static int current(IndexMeta index, FieldSchema field, int rows) {
    if (index.id().isImplicit() && field.type() == DataType.JSON) {
      return 1; // A release without shredding writes a term file instead, which nothing reads.
    }
    if (!hasCodes(index, field)) {
      return 0;
    }
    // In version 2, AUTOINDEX has finer lists.
    boolean isAuto = IndexParamKeys.indexType(index.buildParams()).equalsIgnoreCase("AUTOINDEX");
    return isAuto && rows > MAX_COARSE_ROWS ? 2 : 1;
  }

  /// Returns whether the files of `index` on `field` hold only clustered codes.
  public static boolean isClustered(IndexMeta index, FieldSchema field) {
    String type = IndexParamKeys.indexType(index.buildParams());
    return hasCodes(index, field)
        && (type.equalsIgnoreCase("AUTOINDEX") || type.equalsIgnoreCase("IVF_RABITQ"));
  }

  /// Returns whether the current files of `index` on `field` hold clustered codes, alone or in
  /// addition to the structure of their type.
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
}
