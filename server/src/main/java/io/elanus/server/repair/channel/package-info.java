/// Derives the state of a channel from its damaged log, for the repair of a data directory and for
/// that of a running cluster.
@NullMarked
package io.elanus.server.repair.channel;

import org.jspecify.annotations.NullMarked;
