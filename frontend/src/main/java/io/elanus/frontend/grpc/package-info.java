/// The gRPC frontend. This package holds the types that it shares with the server's transport; the
/// subpackages hold the interceptors, the service and the message converters.
///
/// The transport uses [MethodMessages] to estimate, parse and reject the requests of any method,
/// and passes the memory reservations of a call to the service as [CallResources]. Memory is
/// reserved before a request is parsed and before a large response is built.
@NullMarked
package io.elanus.frontend.grpc;

import org.jspecify.annotations.NullMarked;
