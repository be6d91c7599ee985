/// Ports and links: gRPC and REST on one port, plain HTTP for management, and the internal services
/// over gRPC. Reading order: [io.elanus.server.transport.PortServer],
/// [io.elanus.server.transport.SniffingNegotiator], [io.elanus.server.transport.HttpConnection],
/// [io.elanus.server.transport.HttpPort].
@NullMarked
package io.elanus.server.rpc;

import org.jspecify.annotations.NullMarked;
