/// Internal RPC: the interfaces of `wire.service` over gRPC.
///
/// [InternalServer] serves them, [GrpcConnector] creates clients, and [InternalAuth] authenticates
/// peers. [Endpoints] lists the methods and [InternalFrames] and [InternalBody] define the
/// encoding. [GrpcReplicationConnector] connects to other clusters instead.
///
/// Invariants:
///
/// - Deadlines, trace context and error codes are preserved, so a role cannot distinguish a remote
///   service from a local one except by transport failures.
/// - Processes with different frame versions reject each other's calls.
@NullMarked
package io.elanus.server.rpc;

import org.jspecify.annotations.NullMarked;
