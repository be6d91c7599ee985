/// Authentication and authorization. [AccessManager] verifies passwords and wraps the proxy in
/// `AuthorizingProxy`, through which every client request passes. `Authorizer` resolves names,
/// decides by the user's `EffectivePrivileges`, and binds the authorized ids to the request.
@NullMarked
package io.elanus.role.proxy.access;

import org.jspecify.annotations.NullMarked;
