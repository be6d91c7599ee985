/// The Milvus gRPC service, implemented on the proxy API.
///
/// [MilvusServiceHandler] is the entry point. [MilvusCalls] dispatches each RPC to the class for
/// its resource, such as [CollectionCalls] or [DataCalls], and [GrpcResponses] completes the call.
///
/// Handlers only translate messages: authorization, quotas and retries belong to the proxy. They
/// run on event loops and never block. The gRPC context is thread-local, so a handler reads it
/// before its first asynchronous step.
@NullMarked
package io.elanus.frontend.grpc.service;

import org.jspecify.annotations.NullMarked;
