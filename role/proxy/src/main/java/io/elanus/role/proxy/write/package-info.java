/// The write path: [InsertTask], [UpsertTask], [UpdateTask] and [DeleteTask] turn requests into WAL
/// messages, which [WalWriter] appends.
///
/// - A write is atomic per VChannel and acknowledged only once it is durable.
/// - Retries within the proxy are applied at most once (rule W-12).
/// - Writes that depend on a read are linearizable per key (rule W-13); see
///   docs/internals/partial-update.md.
@NullMarked
package io.elanus.role.proxy.write;

import org.jspecify.annotations.NullMarked;
