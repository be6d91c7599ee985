package io.elanus.server.node;

import io.elanus.server.config.StartupException;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.UnknownHostException;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// A configured listen address. It is probed before storage is opened, so that a port conflict
/// fails fast and creates no files.
///
/// @param purpose the port's name in error messages, such as `client`
/// @param host a host name or IP address
/// @param port 0 selects a free port
/// @param portOption the command-line option that sets the port
/// @param hostOption the command-line option that sets the host
public record ListenAddress(
    String purpose, String host, int port, String portOption, String hostOption) {

  /// Returns the URI of a port, with an IPv6 address in brackets.
  public static String uri(boolean tls, String host, int port) {
    boolean needsBrackets = host.contains(":") && !host.startsWith("[");
    return (tls ? "https://" : "http://") + (needsBrackets ? "[" + host + "]" : host) + ":" + port;
  }

  /// Binds and releases the port. Another process can still bind it before the server does.
  ///
  /// @throws StartupException if the address is invalid or unavailable
  public void checkBindable() throws StartupException {
    InetAddress address = resolve();
    try (ServerSocket probe = new ServerSocket()) {
      // Matches the server's socket, which ignores connections in TIME_WAIT.
      probe.setReuseAddress(true);
      probe.bind(new InetSocketAddress(address, port));
    } catch (IOException e) {
      throw bindFailure(e);
    }
  }

  boolean isLoopback() throws StartupException {
    return resolve().isLoopbackAddress();
  }

  /// Returns whether every host that can reach this address can also reach `other`.
  boolean isWithin(ListenAddress other) throws StartupException {
    InetAddress wider = other.resolve();
    return isLoopback() || wider.isAnyLocalAddress() || wider.equals(resolve());
  }

  private InetAddress resolve() throws StartupException {
    try {
      if (!host.isEmpty()) {
        return InetAddress.getByName(host);
      }
    } catch (UnknownHostException e) {
      throw invalidAddress(e);
    }
    throw invalidAddress(null);
  }

  private StartupException invalidAddress(@Nullable UnknownHostException cause) {
    return new StartupException(
        "can't listen on '"
            + host
            + "': not an address or a known host name; specify a local address with "
            + hostOption
            + ", for example 127.0.0.1",
        cause);
  }

  /// Converts a bind failure to an error that names the option to change.
  StartupException bindFailure(IOException cause) {
    String description = purpose + " port " + host + ":" + port;
    String message = String.valueOf(cause.getMessage()).toLowerCase(Locale.ROOT);
    // Linux says "Cannot assign", and macOS "Can't assign".
    if (message.contains("assign requested address")) {
      return new StartupException(
          "can't listen on "
              + host
              + ": not an address of this machine; choose another with "
              + hostOption,
          cause);
    }
    if (message.contains("permission denied")) {
      return new StartupException(
          description
              + " requires privileges that this user does not have; choose another with "
              + portOption,
          cause);
    }
    if (cause instanceof BindException || message.contains("in use")) {
      return new StartupException(
          description
              + " is in use (is another server running?); stop it or choose another with "
              + portOption,
          cause);
    }
    return new StartupException(description + " can't be opened: " + cause.getMessage(), cause);
  }
}
