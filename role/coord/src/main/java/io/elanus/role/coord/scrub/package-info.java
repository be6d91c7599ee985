/// Finds damaged data at rest. See docs/internals/verification.md.
@NullMarked
package io.elanus.role.coord.scrub;

import org.jspecify.annotations.NullMarked;
