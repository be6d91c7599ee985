package io.elanus.wire.meta;

import io.elanus.base.id.CollectionId;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/// The tags of one principal in one collection, to which [RowPolicy] conditions can refer.
///
/// @param tags the JSON text of each value, by key; empty if the principal has none
public record PrincipalTags(CollectionId collectionId, String principal, Map<String, String> tags) {
  public PrincipalTags {
    tags = Collections.unmodifiableMap(new TreeMap<>(tags));
  }

  public PrincipalTags withCollection(CollectionId id) {
    return new PrincipalTags(id, principal, tags);
  }
}
