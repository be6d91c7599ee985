/// The access log, which records one line per client request.
///
/// The gRPC and REST frontends pass an [AccessLogEntry] to [AccessLog], which formats it.
/// [AccessLogWriter] writes the lines and rotates the file.
///
/// Logging never blocks a request: lines are dropped and counted if the writer falls behind. Values
/// are escaped and truncated, so a client cannot forge a line.
@NullMarked
package io.elanus.frontend.accesslog;

import org.jspecify.annotations.NullMarked;
