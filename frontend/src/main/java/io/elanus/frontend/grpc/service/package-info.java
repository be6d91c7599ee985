/// The Milvus gRPC service, implemented on the proxy API.
///
/// [MilvusServiceHandler] is the entry point. The class for each resource, such as
/// [CollectionCalls] or [DataCalls], lists its RPCs in an [RpcRegistry], and [GrpcResponses]
/// completes the calls.
///
/// Handlers only translate messages: authorization, quotas and retries belong to the proxy. They
/// run on event loops and never block. The gRPC context is thread-local, so a handler reads it
/// before its first asynchronous step.
@NullMarked
package io.elanus.frontend.grpc.service;

import org.jspecify.annotations.NullMarked;
