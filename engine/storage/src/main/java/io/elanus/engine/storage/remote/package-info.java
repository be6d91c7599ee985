/// An object store in the bucket of a remote service.
///
/// [RemoteObjectStore] has what all services share: the root path, staging, mapping, ranges and
/// errors. An adapter implements [Bucket] with the library of one service, and [BucketConfig] holds
/// the settings of all of them.
@NullMarked
package io.elanus.engine.storage.remote;

import org.jspecify.annotations.NullMarked;
