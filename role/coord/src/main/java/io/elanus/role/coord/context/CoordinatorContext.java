package io.elanus.role.coord.context;

import io.elanus.wire.service.TsoService;

/// What a [SubCoordinator] is built from. `store` carries the coordinator's term with every write.
///
/// Immutable.
public record CoordinatorContext(
    CoordinatorDeps deps, FencedStore store, CatalogView catalog, TsoService tso) {}
