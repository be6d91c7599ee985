/// Rows on their way in: what clients and import files give becomes complete, checked columns and
/// finds its shard and partition, by the same rules whoever reads it. Reading order: [JsonRows]
/// (JSON → columns), [RowAssembler] (columns → whole rows), [RowPartitioner] (rows → shards).
@NullMarked
package io.elanus.common.ingest;

import org.jspecify.annotations.NullMarked;
