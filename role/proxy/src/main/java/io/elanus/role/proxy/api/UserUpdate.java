package io.elanus.role.proxy.api;

import org.jspecify.annotations.Nullable;

/// A change of a user's password or description.
///
/// @param current the user name and the current password
/// @param newPassword null to keep the password
/// @param description null to keep the description
public record UserUpdate(
    Credentials current, @Nullable String newPassword, @Nullable String description) {}
