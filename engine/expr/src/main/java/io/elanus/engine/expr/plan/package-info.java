/// Plans how scalar indexes serve a filter.
///
/// Filter nodes obtain an [AccessPath] from the [IndexPlanner]. The path of the root node becomes
/// the [IndexPlan]. Costs are measured in postings read.
///
/// A path never misses a matching row. An inexact path may return additional rows, so the filter
/// must be evaluated on its result.
@NullMarked
package io.elanus.engine.expr.plan;

import org.jspecify.annotations.NullMarked;
