/// The mapping between exceptions and the `Status` message of the client protocol.
///
/// [WireStatus] sets both the current and the legacy error code on every failure, and never marks
/// an input error as retriable. The codes are listed in docs/reference/errors.md.
@NullMarked
package io.elanus.wire.status;

import org.jspecify.annotations.NullMarked;
