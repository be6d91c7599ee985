/// The last step of `elanus migrate`, which copies users, roles, grants, privilege groups and
/// database properties. [io.elanus.cli.access.AccessMigration] is the entry point.
@NullMarked
package io.elanus.cli.access;

import org.jspecify.annotations.NullMarked;
