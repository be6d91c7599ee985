package io.elanus.wire.meta;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.time.HybridTs;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/// The definition of an index. [SegmentIndexMeta] describes the index files of each segment.
///
/// @param id assigned by the coordinator
/// @param collectionId the owning collection
/// @param fieldId the indexed field
/// @param name unique within the collection
/// @param userParams the client's parameters, which DescribeIndex returns
/// @param buildParams the effective parameters after resolving AUTOINDEX and defaults
/// @param createdTs the time tick of the creating broadcast
public record IndexMeta(
    IndexId id,
    CollectionId collectionId,
    FieldId fieldId,
    String name,
    Map<String, String> userParams,
    Map<String, String> buildParams,
    HybridTs createdTs) {
  public IndexMeta {
    userParams = Collections.unmodifiableMap(new TreeMap<>(userParams));
    buildParams = Collections.unmodifiableMap(new TreeMap<>(buildParams));
  }
}
