/// Accounts for the load of each collection, user and principal.
///
/// Every process has one [UsageLedger]. A proxy charges requests to it, and each pool for CPU work
/// charges its tasks, so CPU time is counted where it is spent, even if the request then fails. The
/// ledger keeps a [UsageTable] for each kind of key, which holds a [Tally] for each key.
///
/// A client cannot invent the ids of resolved collections or the names of authenticated users. It
/// can invent principals, so a full table forgets its quiet keys. Names of collections are looked
/// up only when the usage is reported.
@NullMarked
package io.elanus.role.proxy.usage;

import org.jspecify.annotations.NullMarked;
