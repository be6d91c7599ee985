/// The operators of a compiled filter. Internal to the expression engine.
///
/// Start at [FilterNode], which defines columnar evaluation with three-valued logic. Most leaves
/// extend [FieldNode], which handles nulls and index lookups. A node addresses a column by its
/// *slot*, the field's index among the fields that the filter reads.
///
/// Nodes are shared between threads. All scratch memory belongs to the evaluation's cursor.
@NullMarked
package io.elanus.engine.expr.node;

import org.jspecify.annotations.NullMarked;
