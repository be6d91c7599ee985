/// The Milvus service over gRPC: messages to domain values and back, nothing else. Reading order:
/// [io.elanus.frontend.grpc.service.MilvusServiceHandler],
/// [io.elanus.frontend.grpc.service.MilvusCalls], its groups of calls
/// ([io.elanus.frontend.grpc.service.CollectionCalls], [io.elanus.frontend.grpc.service.DataCalls],
/// [io.elanus.frontend.grpc.service.IndexCalls], [io.elanus.frontend.grpc.service.SystemCalls]),
/// then the converters ([io.elanus.frontend.grpc.convert.FieldDataReader],
/// [io.elanus.frontend.grpc.convert.FieldDataWriter],
/// [io.elanus.frontend.grpc.convert.SchemaConverter]).
@NullMarked
package io.elanus.frontend.grpc;

import org.jspecify.annotations.NullMarked;
