/// A minimal HTTP API that keeps Netty out of the REST frontend and the management endpoints.
///
/// The server's transport passes each [HttpCall] to an [HttpHandler] and writes the [HttpReply].
/// Handlers must not block.
@NullMarked
package io.elanus.wire.http;

import org.jspecify.annotations.NullMarked;
