/// Implements [io.elanus.engine.storage.meta.MetaStore] on etcd for cluster deployments.
///
/// [EtcdMetaStore] is the entry point and [EtcdConfig] holds its settings.
///
/// Invariants: a client's transactions are applied in submission order, even after a timeout, and
/// no other package depends on jetcd.
@NullMarked
package io.elanus.adapter.etcd;

import org.jspecify.annotations.NullMarked;
