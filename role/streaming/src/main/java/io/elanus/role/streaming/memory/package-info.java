/// How a StreamingNode uses the memory budget. Only new writes can be rejected; the work that
/// follows an acknowledged write takes turns, spills, or reads the log again.
@NullMarked
package io.elanus.role.streaming.memory;

import org.jspecify.annotations.NullMarked;
