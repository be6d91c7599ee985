/// The messages of the write-ahead log (WAL).
///
/// A [WalMessage] consists of a [MessageHeader] and a [Message] body. [MessageType] declares how
/// each body is locked and broadcast, and [MessageCodec] defines the bytes. Type numbers and the
/// component names of JSON bodies are persisted and must not change.
@NullMarked
package io.elanus.wire.message;

import org.jspecify.annotations.NullMarked;
