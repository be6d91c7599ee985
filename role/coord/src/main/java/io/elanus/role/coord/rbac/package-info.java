/// Validation of changes to users ([UserRules]), roles and grants ([RoleRules]), privilege groups
/// ([PrivilegeGroupRules]) and restored backups ([RbacRestoreRules]).
///
/// The rules are pure functions from the current RBAC metadata and a request to the message to
/// broadcast. Callers hold the privilege lock. Authentication and authorization happen in the
/// proxy.
@NullMarked
package io.elanus.role.coord.rbac;

import org.jspecify.annotations.NullMarked;
