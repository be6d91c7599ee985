/// The coordinator's side of rate limiting: [QuotaCenter] holds the token buckets that the proxies
/// of a cluster share.
@NullMarked
package io.elanus.role.coord.quota;

import org.jspecify.annotations.NullMarked;
