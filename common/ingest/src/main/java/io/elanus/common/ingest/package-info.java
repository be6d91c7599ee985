/// Converts, validates and routes incoming rows. gRPC, REST and bulk import share this code, so
/// they enforce the same rules and send a key to the same shard.
///
/// 1. [JsonRows] converts JSON rows to [NamedColumn]s. gRPC requests are already columnar.
/// 2. [RowAssembler] coerces and validates the columns and fills in defaults.
/// 3. [RowPartitioner] splits the batch by shard and partition, using [KeyHashing].
///
/// The hash functions must never change. Many error messages reproduce Milvus's wording, because
/// clients match on it.
@NullMarked
package io.elanus.common.ingest;

import org.jspecify.annotations.NullMarked;
