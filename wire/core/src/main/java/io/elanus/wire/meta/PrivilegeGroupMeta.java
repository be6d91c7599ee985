package io.elanus.wire.meta;

import java.util.List;

/// A named set of privileges that is granted like a single privilege.
///
/// @param name the name used in grants
/// @param privileges the names of privileges or of other groups
public record PrivilegeGroupMeta(String name, List<String> privileges) {
  public PrivilegeGroupMeta {
    privileges = List.copyOf(privileges);
  }
}
