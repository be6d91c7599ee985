/// The DDL path of the proxy.
///
/// [DdlTask] validates a request, fills in defaults and forwards it to the coordinator. Checks made
/// here use cached metadata and hold no locks, so any check that must be atomic with the change
/// belongs in the coordinator.
@NullMarked
package io.elanus.role.proxy.ddl;

import org.jspecify.annotations.NullMarked;
