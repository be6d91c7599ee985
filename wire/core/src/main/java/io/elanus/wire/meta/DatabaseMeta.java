package io.elanus.wire.meta;

import io.elanus.base.id.DatabaseId;
import io.elanus.base.time.HybridTs;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/// The catalog record of a database.
///
/// @param id assigned by the coordinator
/// @param name unique within the cluster
/// @param properties the client's unparsed properties, such as quotas and the time zone
/// @param createdTs the time tick of the creating broadcast, or the time of the first start for the
///   default database
public record DatabaseMeta(
    DatabaseId id, String name, Map<String, String> properties, HybridTs createdTs) {
  public static final String DEFAULT_NAME = "default";
  public static final DatabaseId DEFAULT_ID = new DatabaseId(1);

  public DatabaseMeta {
    properties = Collections.unmodifiableMap(new TreeMap<>(properties));
  }
}
