/// The command line behind `bin/elanus`.
///
/// [Main] dispatches to [StandaloneCommand], [ClusterCommand], [RoleCommand] and [BackupCommand].
/// [ClusterStorage] connects cluster roles to etcd, Kafka and S3.
///
/// Only this module depends on the storage adapters, configures logging and installs a shutdown
/// hook, so an embedded server does none of these. Errors are reported as one line on stderr.
@NullMarked
package io.elanus.dist;

import org.jspecify.annotations.NullMarked;
