/// Quotas: how much clients may ask of the cluster, of a database, a collection, a partition
/// ([QuotaManager]); off by default.
@NullMarked
package io.elanus.role.proxy.quota;

import org.jspecify.annotations.NullMarked;
