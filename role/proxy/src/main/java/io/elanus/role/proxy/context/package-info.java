/// The configuration and infrastructure that all proxy tasks share.
///
/// [ProxyDeps] gives access to the other roles, the caches, the [TimestampBatcher] and the
/// [RequestRetrier]. Tasks must resolve names through [ProxyDeps#resolveCollection], which
/// guarantees that a request acts on the collection it was authorized for.
@NullMarked
package io.elanus.role.proxy.context;

import org.jspecify.annotations.NullMarked;
