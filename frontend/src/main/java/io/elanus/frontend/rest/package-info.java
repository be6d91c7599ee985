/// The REST frontend, which implements Milvus's REST API on the proxy API. See
/// docs/reference/rest.md.
///
/// [RestHandler] is the entry point. It authenticates with [RestAuthenticator] and dispatches to
/// the routes in the `route` subpackage, from which [OpenApi] also generates the API description.
///
/// A request is authenticated, and memory is reserved for it, before its body is parsed.
@NullMarked
package io.elanus.frontend.rest;

import org.jspecify.annotations.NullMarked;
