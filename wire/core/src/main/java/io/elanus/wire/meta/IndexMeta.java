package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.time.HybridTs;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The definition of an index. [SegmentIndexMeta] describes the index files of each segment.
///
/// @param id assigned by the coordinator
/// @param collectionId the owning collection
/// @param fieldId the indexed field
/// @param name unique within the collection
/// @param userParams the client's parameters, which DescribeIndex returns
/// @param buildParams the effective parameters after resolving AUTOINDEX and defaults. If the
///   server forced AUTOINDEX, that is their type, and the parameters of the requested type have no
///   effect.
/// @param createdTs the time tick of the creating broadcast
/// @param replacement the definition that takes this one's place once its files are built, or null
///   (rule C-11)
public record IndexMeta(
    IndexId id,
    CollectionId collectionId,
    FieldId fieldId,
    String name,
    Map<String, String> userParams,
    Map<String, String> buildParams,
    HybridTs createdTs,
    @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Replacement replacement) {
  /// The parameter of CreateIndex that replaces the index of a field.
  public static final String REPLACE = "elanus.replace";

  /// The parameter with which DescribeIndex names the type of a pending replacement.
  public static final String REPLACING = "elanus.replacing";

  /// The parameter with which DescribeIndex names the type that serves instead of the requested
  /// one.
  public static final String SERVED_BY = "elanus.servedBy";

  /// The `id`, `userParams`, `buildParams` and `createdTs` of an index that is being built.
  public record Replacement(
      IndexId id,
      Map<String, String> userParams,
      Map<String, String> buildParams,
      HybridTs createdTs) {}

  /// Creates a definition without a replacement.
  public IndexMeta(
      IndexId id,
      CollectionId collectionId,
      FieldId fieldId,
      String name,
      Map<String, String> userParams,
      Map<String, String> buildParams,
      HybridTs createdTs) {
    this(
        id,
        collectionId,
        fieldId,
        name,
        userParams,
        buildParams,
        createdTs,
        /* replacement= */ null);
  }

  public IndexMeta {
    userParams = Collections.unmodifiableMap(new TreeMap<>(userParams));
    buildParams = Collections.unmodifiableMap(new TreeMap<>(buildParams));
  }

  public IndexMeta withReplacement(@Nullable Replacement next) {
    return new IndexMeta(id, collectionId, fieldId, name, userParams, buildParams, createdTs, next);
  }

  /// Returns the parameters that DescribeIndex reports: the client's, with [#SERVED_BY] and
  /// [#REPLACING] where they apply.
  public Map<String, String> describedParams() {
    Map<String, String> params = new TreeMap<>(userParams);
    if (!requestedBuildParams().equals(buildParams)) {
      params.put(SERVED_BY, IndexParamKeys.indexType(buildParams));
    }
    if (replacement != null) {
      params.put(REPLACING, requestedType(replacement.userParams));
    }
    return params;
  }

  /// Returns the build parameters as they would be if the server had not forced AUTOINDEX.
  public Map<String, String> requestedBuildParams() {
    Map<String, String> params = new TreeMap<>(buildParams);
    params.replace(IndexParamKeys.INDEX_TYPE, IndexParamKeys.AUTOINDEX, requestedType(userParams));
    return params;
  }

  private static String requestedType(Map<String, String> userParams) {
    return userParams.getOrDefault(IndexParamKeys.INDEX_TYPE, IndexParamKeys.AUTOINDEX);
  }

  /// Returns the definition that this one becomes with its replacement, if it has one.
  public Optional<IndexMeta> successor() {
    return Optional.ofNullable(replacement)
        .map(next ->
            new IndexMeta(
                next.id,
                collectionId,
                fieldId,
                name,
                next.userParams,
                next.buildParams,
                next.createdTs));
  }
}
