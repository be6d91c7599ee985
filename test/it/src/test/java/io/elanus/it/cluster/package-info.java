/// A cluster of real processes over a real etcd, Kafka and S3: [ProcessCluster].
@NullMarked
package io.elanus.it.cluster;

import org.jspecify.annotations.NullMarked;
