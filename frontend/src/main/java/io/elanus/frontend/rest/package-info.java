/// REST v2 over [io.elanus.role.proxy.api.ProxyApi]. Reading order: [RestHandler] (routes, errors),
/// then the groups: [io.elanus.frontend.rest.route.CollectionRoutes],
/// [io.elanus.frontend.rest.route.IndexRoutes], [io.elanus.frontend.rest.route.EntityRoutes].
@NullMarked
package io.elanus.frontend.rest;

import org.jspecify.annotations.NullMarked;
