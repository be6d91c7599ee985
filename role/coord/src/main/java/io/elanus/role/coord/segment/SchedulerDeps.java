package io.elanus.role.coord.segment;

import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.IdPool;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.ServiceRegistry;

/// The dependencies that index builds, compaction and garbage collection share.
public record SchedulerDeps(
    DataLoop loop,
    CatalogView catalog,
    SegmentCatalog segments,
    ServiceRegistry<DataNodeService> nodes,
    IdPool ids) {}
