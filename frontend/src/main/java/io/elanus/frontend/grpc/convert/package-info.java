/// Conversions between Milvus's protobuf messages and the domain model.
///
/// [RequestReader] and [ResultWriter] convert reads and writes, using [FieldDataReader] and
/// [FieldDataWriter] for their columns. [SchemaConverter] converts schemas, and [BulkMarshaller]
/// parses inserts without copying their float vectors.
///
/// Converters are stateless and check only the structure of a message; the proxy validates it
/// against the schema. Columns and messages may share memory, so neither is modified after a
/// conversion.
@NullMarked
package io.elanus.frontend.grpc.convert;

import org.jspecify.annotations.NullMarked;
