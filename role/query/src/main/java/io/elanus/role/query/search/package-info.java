/// Executes a read on the segments of this process, for both delegators and QueryNodes.
///
/// [SegmentSearch], [SegmentScan], [TermStatsScan] and [TermExpansionScan] divide a read into
/// units, which [ParallelRunner] executes. [OutputMaterializer] reads the output fields after the
/// merge.
///
/// The caller must hold a reference to every segment until the read completes.
@NullMarked
package io.elanus.role.query.search;

import org.jspecify.annotations.NullMarked;
