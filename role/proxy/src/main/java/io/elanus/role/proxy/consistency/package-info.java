/// Maps consistency levels to guarantee timestamps (rules C-02 to C-04).
///
/// [GuaranteeTs] is the only class that interprets a level; shards receive just timestamps. A
/// guarantee is never lower than the time tick of the collection's last schema change, so a shard
/// has consumed the schema that the read was planned with. See docs/internals/guarantee-ts.md.
@NullMarked
package io.elanus.role.proxy.consistency;

import org.jspecify.annotations.NullMarked;
