/// Error handling.
///
/// Expected failures are thrown as [DbException] with an [ErrorCode], whose numbers are part of the
/// client protocol. Where a code has several meanings, callers decide by the [ErrorReason].
/// [Invariant] detects bugs. A failure that has no caller to return to goes to the [FaultHandler].
@NullMarked
package io.elanus.base.error;

import org.jspecify.annotations.NullMarked;
