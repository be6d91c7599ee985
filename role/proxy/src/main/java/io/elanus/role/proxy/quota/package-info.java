/// Quotas and rate limits at the cluster, database, collection and partition levels. They are
/// disabled by default.
///
/// [QuotaManager] admits or rejects a [QuotaRequest] according to [QuotaConfig] and a periodically
/// refreshed usage snapshot. Requests are never queued, a rejected request consumes no tokens, and
/// each proxy keeps its own token buckets.
@NullMarked
package io.elanus.role.proxy.quota;

import org.jspecify.annotations.NullMarked;
