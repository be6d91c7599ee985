/// The proxy's client API in domain terms, free of protobuf and HTTP types.
///
/// Frontends verify credentials with the [Authenticator] and then call [ProxyApi], which combines
/// [DataApi], [CatalogApi], [JobApi] and [AdminApi]. Request records carry the client's values
/// unvalidated; validation and authorization happen behind the API, so gRPC and REST behave alike.
/// No method blocks.
@NullMarked
package io.elanus.role.proxy.api;

import org.jspecify.annotations.NullMarked;
