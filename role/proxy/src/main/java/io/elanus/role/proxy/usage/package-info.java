/// Accounts for the load of each collection and each user.
///
/// Every process has one [UsageLedger]. A proxy charges requests to it, and each pool for CPU work
/// charges its tasks, so CPU time is counted where it is spent, even if the request then fails. The
/// ledger keeps a [UsageTable] of collections and one of users, which hold a [Tally] for each.
///
/// Keys are the ids of resolved collections and the names of authenticated users, so a client
/// cannot invent them. Names of collections are looked up only when the usage is reported.
@NullMarked
package io.elanus.role.proxy.usage;

import org.jspecify.annotations.NullMarked;
