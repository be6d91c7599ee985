/// Types shared by the coordinator's components: read access to the catalog ([CatalogView]), its
/// events ([CatalogListener]), term-fenced writes ([FencedStore]), dependencies ([CoordinatorDeps])
/// and settings ([CoordConfig]).
///
/// This package depends on no other coordinator package. All of the coordinator's metadata writes
/// go through [FencedStore].
@NullMarked
package io.elanus.role.coord.context;

import org.jspecify.annotations.NullMarked;
