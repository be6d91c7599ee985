/// Administration of a running cluster through its client port, on behalf of the command line.
/// [ReplicationAdmin] implements `elanus replication`.
@NullMarked
package io.elanus.server.admin;

import org.jspecify.annotations.NullMarked;
