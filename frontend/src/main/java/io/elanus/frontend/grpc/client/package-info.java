/// The client side of the gRPC API, as far as one cluster needs it to replicate to another.
/// [ReplicationClient] is the entry point.
@NullMarked
package io.elanus.frontend.grpc.client;

import org.jspecify.annotations.NullMarked;
