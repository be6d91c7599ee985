/// Locking and validation of DDL and DCL. [RootCoord] is the entry point. [CatalogServiceImpl]
/// dispatches each request to a handler such as [CollectionDdl], which validates it and returns a
/// [DdlPlan]. [DdlRunner] calls the handler under the locks that [DdlScope] lists for the request.
///
/// Handlers never modify the catalog; only ack callbacks do. All validation must happen here,
/// because a persisted broadcast can no longer fail.
///
/// A new operation needs a handler method, a case in [CatalogServiceImpl] and in [DdlScope] and, if
/// it has a new message type, a callback in the `catalog` package.
@NullMarked
package io.elanus.role.coord.ddl;

import org.jspecify.annotations.NullMarked;
