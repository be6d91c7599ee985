package io.elanus.role.proxy.api;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// The source of a login attempt, as seen by the transport. Clients cannot choose it.
///
/// @param address the client's IP address in the form of `InetAddress.getHostAddress()`
/// @param connection distinguishes the connections of one address; null if there is none
public record Peer(String address, @Nullable String connection) {
  /// Returns the source for a password in the body of a request by `caller`, such as the old
  /// password of a password change. All such attempts by one caller share a limit, whatever their
  /// address.
  public static Peer ofCaller(String caller) {
    return new Peer("user " + caller, /* connection= */ null);
  }

  /// Returns the address, or for IPv6 its /64 prefix, which one host usually controls entirely.
  public String network() {
    // The prefix is the first four 16-bit groups. An IPv4 address has no colons.
    String[] groups = address.split(":", 5);
    return groups.length < 5 ? address : String.join(":", Arrays.copyOf(groups, 4));
  }
}
