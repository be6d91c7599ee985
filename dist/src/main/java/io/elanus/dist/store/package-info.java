/// Chooses the adapter of a remote object store, for the cluster roles and for backups.
@NullMarked
package io.elanus.dist.store;

import org.jspecify.annotations.NullMarked;
