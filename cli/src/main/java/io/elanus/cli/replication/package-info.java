/// The work of `elanus replication`. [ReplicationAdmin] is the entry point.
@NullMarked
package io.elanus.cli.replication;

import org.jspecify.annotations.NullMarked;
