package io.elanus.role.coord.index;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.IndexVersions;
import io.elanus.wire.meta.SegmentIndexMeta;
import java.util.Map;

/// Decides which structures the files of a dense index hold. Only searches with a recall target of
/// 0 read the graph or the lists that an index type names, so these are built only while that is
/// the target of the collection.
///
/// Thread-safe.
///
/// @param serverTarget the recall target of collections and databases that set none
public record StructurePolicy(
    CatalogView catalog, ClusterVersionStore version, double serverTarget) {
  /// Returns whether new files of an index hold nothing but the codes of AUTOINDEX.
  boolean isCodesOnly(IndexMeta index, CollectionMeta collection) {
    FieldSchema field = collection.schema().field(index.fieldId());
    return field != null
        && IndexVersions.suitsCodes(index, field)
        && version.current() >= ClusterVersion.SHARED_LISTS
        && (!isNamed(index) || targetOf(collection) > 0);
  }

  /// Returns whether the files of an index have no graph and no copy of the vectors, so that their
  /// builds stream and their searches need little memory.
  public boolean isClustered(IndexMeta index, CollectionMeta collection) {
    FieldSchema field = collection.schema().field(index.fieldId());
    return field != null
        && (IndexVersions.isClustered(index, field) || isCodesOnly(index, collection));
  }

  /// Returns whether the segments of a shard share the lists of an index. A search of embedding
  /// lists bounds all codes, and gains nothing from that.
  boolean sharesLists(IndexMeta index, CollectionMeta collection) {
    FieldSchema field = collection.schema().field(index.fieldId());
    return field != null
        && field.type() != DataType.ARRAY_OF_VECTOR
        && isCodesOnly(index, collection);
  }

  /// Returns whether a file lacks the structure of its type, although searches ask for it.
  boolean lacksStructure(SegmentIndexMeta file, IndexMeta index, CollectionMeta collection) {
    return file.codesOnly() && isNamed(index) && !isCodesOnly(index, collection);
  }

  /// Returns whether a file has the structure of its type, although no default search reads it.
  boolean hasUnusedStructure(SegmentIndexMeta file, IndexMeta index, CollectionMeta collection) {
    return !file.codesOnly()
        && !file.path().isEmpty()
        && isNamed(index)
        && isCodesOnly(index, collection);
  }

  private static boolean isNamed(IndexMeta index) {
    return !IndexParamKeys.indexType(index.buildParams()).equalsIgnoreCase("AUTOINDEX");
  }

  private double targetOf(CollectionMeta collection) {
    DatabaseMeta database = catalog.database(collection.owner().databaseName());
    Map<String, String> ofDatabase = database == null ? Map.of() : database.properties();
    return PropertyKeys.searchRecall(collection.options().properties(), ofDatabase, serverTarget);
  }
}
