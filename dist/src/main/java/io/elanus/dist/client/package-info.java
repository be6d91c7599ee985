/// Commands that connect to a running server.
///
/// [CollectionBackup] implements `elanus backup --collection` and its restore. These commands use
/// only the public gRPC API, so they are authenticated and authorized like any other client and
/// never access the server's files.
@NullMarked
package io.elanus.dist.client;

import org.jspecify.annotations.NullMarked;
