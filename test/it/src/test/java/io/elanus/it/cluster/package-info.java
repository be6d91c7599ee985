/// Tests of a multi-process cluster ([ProcessCluster]) on real etcd, Kafka and S3 servers
/// ([ExternalServices]).
@NullMarked
package io.elanus.it.cluster;

import org.jspecify.annotations.NullMarked;
