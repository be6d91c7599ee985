/// Conversions between Milvus's protobuf messages and the domain model.
///
/// [FieldDataReader] and [FieldDataWriter] convert columns, and [SchemaConverter] converts schemas.
/// [BulkMarshaller] parses inserts without copying their float vectors.
///
/// Converters are stateless and check only the structure of a message; the proxy validates it
/// against the schema. Columns and messages may share memory, so neither is modified after a
/// conversion.
@NullMarked
package io.elanus.frontend.grpc.convert;

import org.jspecify.annotations.NullMarked;
