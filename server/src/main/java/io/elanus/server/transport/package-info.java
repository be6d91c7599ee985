/// Network ports: gRPC and HTTP/1.1 over Netty, TLS, and admission control.
///
/// [PortServer] serves gRPC and REST on one port. [HttpPort] serves the management API.
///
/// Invariants:
///
/// - Handlers run on the shared [EventLoops] and never block.
/// - A request is anonymous until its headers have been authenticated. It has a small body at most,
///   and takes its memory from the allowance of its port's [ConnectionLimiter].
/// - Memory for a client's request body is reserved before the body is received. Until then, flow
///   control applies backpressure to the client.
/// - Each client request has a [RequestScope], which cancels it on timeout or disconnect.
@NullMarked
package io.elanus.server.transport;

import org.jspecify.annotations.NullMarked;
