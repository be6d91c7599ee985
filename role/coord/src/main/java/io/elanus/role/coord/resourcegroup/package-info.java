/// Assignment of QueryNodes and replicas to resource groups. [ResourceGroupManager] is the entry
/// point, [NodeAssignment] is the algorithm, and [ResourceGroupViews] serves DescribeResourceGroup.
///
/// Every live QueryNode belongs to exactly one group. Group configurations are in the catalog and
/// change only through DDL; membership is derived from them lazily.
@NullMarked
package io.elanus.role.coord.resourcegroup;

import org.jspecify.annotations.NullMarked;
