/// The catalog of databases, collections, aliases, indexes, loads, snapshots and RBAC metadata.
/// [Catalog] holds it in memory, [CatalogKeys] defines its stored form, and [CatalogCallbacks]
/// registers its writers.
///
/// After startup, the catalog changes only in ack callbacks on the broadcaster's event loop; its
/// mutators are package-private. A change is persisted, then applied in memory, then invalidated in
/// the proxies' caches ([ProxyInvalidator]), all before the DDL responds.
@NullMarked
package io.elanus.role.coord.catalog;

import org.jspecify.annotations.NullMarked;
