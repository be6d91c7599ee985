package io.elanus.role.coord.context;

import io.elanus.wire.service.TsoService;
import java.util.function.Supplier;

/// The dependencies shared by all [SubCoordinator]s.
public record CoordinatorContext(
    CoordinatorDeps deps,
    FencedStore store,
    CatalogView catalog,
    TsoService tso,
    Supplier<Timeline> timeline) {}
