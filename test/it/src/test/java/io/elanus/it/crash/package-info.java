/// A whole server in one process that is cut off from its stores at a chosen step of a DDL, and
/// another that recovers from them: [CrashPointSuite].
@NullMarked
package io.elanus.it.crash;

import org.jspecify.annotations.NullMarked;
