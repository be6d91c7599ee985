package io.elanus.role.coord.segments;

import io.elanus.role.coord.context.CatalogView;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.NodeLinks;

/// The dependencies that index builds, compaction and garbage collection share.
///
/// Immutable.
public record SchedulerDeps(
    LoopWork work,
    CatalogView catalog,
    SegmentCatalog segments,
    NodeLinks<DataNodeService> nodes,
    IdSource ids) {}
