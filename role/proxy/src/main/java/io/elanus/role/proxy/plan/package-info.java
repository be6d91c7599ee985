/// Resolves the filter and the output fields of a request against a schema.
///
/// [FilterPlanCache] produces a [FilterPlan], from which [PartitionKeyValues] and [TenantIsolation]
/// derive partition pruning and isolation checks. [OutputPlan] resolves output names. Plans are
/// immutable and valid only for the schema version they were built from.
@NullMarked
package io.elanus.role.proxy.plan;

import org.jspecify.annotations.NullMarked;
