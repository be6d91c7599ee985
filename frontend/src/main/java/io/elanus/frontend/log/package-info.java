/// Writes logs without ever blocking the threads that produce them.
///
/// [LogQueue] passes lines to a writer thread and bounds the backlog. [LogSink] writes them with a
/// Logback appender. Both the access log and the server log use them.
@NullMarked
package io.elanus.frontend.log;

import org.jspecify.annotations.NullMarked;
