/// The vocabulary of access control that frontends, proxies and the coordinator share.
///
/// [Operation] lists every client operation with its [Privileges] and its [RateClass]. [Caller]
/// carries the user of a request and the ids that it was authorized for. An operation without an
/// entry is denied to everyone except administrators.
@NullMarked
package io.elanus.wire.access;

import org.jspecify.annotations.NullMarked;
