/// The catalog: databases, collections, partitions, aliases, index definitions, loads.
///
/// Reading order: [io.elanus.role.coord.catalog.Catalog] (the image in memory and its stored form),
/// [CatalogServiceImpl] (the service), [DdlRunner] (lock, check, broadcast), the `…Ddl` classes
/// (checks of each call), [io.elanus.role.coord.catalog.CatalogCallbacks] (the only writers of the
/// catalog).
///
/// Invariant: the catalog changes in ack callbacks only, on the broadcaster's loop.
@NullMarked
package io.elanus.role.coord.ddl;

import org.jspecify.annotations.NullMarked;
