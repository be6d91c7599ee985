/// The service provider interface of the write-ahead log.
///
/// [WalBackend] opens the log of a PChannel, [WalLog] appends to it and [WalReader] reads it.
/// Implementations are in the subpackages `embedded`, `memory` and `object`, and in the Kafka
/// adapter.
///
/// Invariants:
///
/// - An append is acknowledged only after its records are durable.
/// - Records are acknowledged, read and recovered in the same order.
/// - Once a higher term has opened a log, no append of a lower term succeeds.
/// - The loss of a record known to be durable is an error; the log is never silently shortened.
@NullMarked
package io.elanus.engine.log;

import org.jspecify.annotations.NullMarked;
