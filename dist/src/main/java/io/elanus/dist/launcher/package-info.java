/// Chooses the JVM options and the class path for `bin/elanus`. [Launcher] is the entry point, and
/// [AotCache] that of `elanus train`.
///
/// This package runs in a JVM of its own before a command, so it uses only the JDK. It also avoids
/// lambdas and streams, whose first use would add noticeably to every start.
@NullMarked
package io.elanus.dist.launcher;

import org.jspecify.annotations.NullMarked;
