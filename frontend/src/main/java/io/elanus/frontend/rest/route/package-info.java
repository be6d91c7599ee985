/// The REST routes, with one class per resource.
///
/// A [RestRoute] declares a path with its operation, description, body members and [RouteHandler].
/// [RestV2Routes] collects the declarations, and [RestV1Routes] translates the legacy API to them.
/// To add a route, declare it in the class of its resource and add its row to
/// docs/reference/rest.md; a test compares the two.
///
/// Handlers only translate JSON and never block. Authorization, quotas and retries belong to the
/// proxy.
@NullMarked
package io.elanus.frontend.rest.route;

import org.jspecify.annotations.NullMarked;
