/// A cluster on one machine, for `elanus cluster`.
///
/// [LocalCluster] lays out the processes, [Stores] describes etcd, Kafka and the S3 server among
/// them, and [Supervisor] runs them as child processes that cannot outlive it.
@NullMarked
package io.elanus.dist.local;

import org.jspecify.annotations.NullMarked;
