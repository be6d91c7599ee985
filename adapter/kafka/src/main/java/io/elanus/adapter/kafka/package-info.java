/// Implements [io.elanus.engine.log.WalBackend] on Kafka for cluster deployments.
///
/// [KafkaWal] is the entry point and [KafkaConfig] holds its settings. Message ids are Kafka
/// offsets.
///
/// Invariants: a record is valid only if it carries the number of the epoch in effect at its
/// offset, and it is acknowledged only once that is certain. See
/// docs/internals/decisions/0008-kafka-writer-fencing.md.
@NullMarked
package io.elanus.adapter.kafka;

import org.jspecify.annotations.NullMarked;
