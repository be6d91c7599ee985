/// Verifies and repairs the data directory of a stopped standalone server. See
/// docs/internals/verification.md.
@NullMarked
package io.elanus.server.repair;

import org.jspecify.annotations.NullMarked;
