package io.elanus.wire.access;

import io.elanus.base.error.DbException;

/// A request's statement of the end user or tenant for whom it acts. The client chooses it, so it
/// is no proof of identity.
///
/// @param principal `rls_principal`; empty if the request names none
/// @param skipsPolicies `skip_rls`
public record PrincipalClaim(String principal, boolean skipsPolicies) {
  public static final PrincipalClaim NONE = new PrincipalClaim("", /* skipsPolicies= */ false);

  public static final PrincipalClaim SKIP = new PrincipalClaim("", /* skipsPolicies= */ true);

  /// The longest name of a principal, in characters.
  public static final int MAX_LENGTH = 256;

  /// Throws PARAMETER_INVALID for a blank or overlong principal.
  public PrincipalClaim {
    if (!principal.isEmpty()) {
      checkName(principal);
    }
  }

  /// Throws PARAMETER_INVALID unless `name` can be that of a principal.
  public static void checkName(String name) {
    if (name.isBlank()) {
      throw DbException.invalid("the name of a principal must not be blank");
    }
    if (name.length() > MAX_LENGTH) {
      throw DbException.outOfRange("length of the principal's name", name.length(), 1, MAX_LENGTH);
    }
  }
}
