/// Assembles a server process from its roles, storage backends and ports.
///
/// [StandaloneNode] runs all roles on a data directory, wired by [StandaloneRoles]. [ClusterNode]
/// runs some of them as a cluster member, wired by [ClusterProcess]. Both are a [ServerNode], and
/// inject a [Host] into their roles.
///
/// Invariants:
///
/// - Roles are connected only here, through the interfaces of `wire.service`.
/// - Settings and listen addresses are validated before storage is opened.
/// - A failed startup releases everything that it acquired.
@NullMarked
package io.elanus.server.node;

import org.jspecify.annotations.NullMarked;
