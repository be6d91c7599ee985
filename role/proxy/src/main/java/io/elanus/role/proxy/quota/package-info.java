/// Quotas and rate limits at the cluster, database, collection and partition levels. They are
/// disabled by default.
///
/// [QuotaManager] admits or rejects a [QuotaRequest] according to [QuotaConfig] and a periodically
/// refreshed usage snapshot. Requests never wait for a bucket to refill, and a rejected request
/// consumes no tokens. [RateLimiter] shares the buckets among the proxies of a cluster.
@NullMarked
package io.elanus.role.proxy.quota;

import org.jspecify.annotations.NullMarked;
