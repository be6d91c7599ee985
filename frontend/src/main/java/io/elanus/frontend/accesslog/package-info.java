/// A line for every request, for people who ask later who did what: [AccessLog] has the formats,
/// [AccessLogEntry] what a line can tell, [AccessLogWriter] keeps the lines.
@NullMarked
package io.elanus.frontend.accesslog;

import org.jspecify.annotations.NullMarked;
