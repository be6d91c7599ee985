/// Authentication and RBAC.
///
/// [AccessManager] verifies passwords. Each request names its objects in an [AccessRule], or is a
/// DDL for [DdlAuthorizer]. The [Authorizer] resolves names, checks the user's
/// `EffectivePrivileges` and binds the authorized ids to the request, so that a concurrent rename
/// cannot redirect it. Access is denied by default. Processes without a proxy use
/// [PollingAuthenticator].
@NullMarked
package io.elanus.role.proxy.access;

import org.jspecify.annotations.NullMarked;
