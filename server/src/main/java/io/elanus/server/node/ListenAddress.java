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

/// An address that the server is told to listen on, tried out before anything is stored or
/// recovered: a start that has to be refused leaves no trace and costs no recovery.
///
/// Immutable.
///
/// @param purpose `client` or `management`
/// @param host a name or an address
/// @param port 0 for a free one
/// @param option the command line's option that changes the port
/// @param hostOption the option that changes the host
record ListenAddress(String purpose, String host, int port, String option, String hostOption) {

  /// Opens and closes the port. Another process may still take it before the server does.
  ///
  /// @throws StartupException saying what is wrong with the address
  void check() throws StartupException {
    InetAddress address = resolve();
    try (ServerSocket probe = new ServerSocket()) {
      // As the server itself does: connections of an earlier server that linger are no obstacle.
      probe.setReuseAddress(true);
      probe.bind(new InetSocketAddress(address, port));
    } catch (IOException e) {
      throw bindFailure(e);
    }
  }

  boolean isLoopback() throws StartupException {
    return resolve().isLoopbackAddress();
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
            + "': not an address or a known host name; give one of this machine with "
            + hostOption
            + ", for example 127.0.0.1",
        cause);
  }

  /// Why the port could not be opened.
  StartupException bindFailure(IOException cause) {
    String description = purpose + " port " + host + ":" + port;
    String message = String.valueOf(cause.getMessage()).toLowerCase(Locale.ROOT);
    if (message.contains("cannot assign")) {
      return new StartupException(
          "can't listen on "
              + host
              + ": not an address of this machine; give another with "
              + hostOption,
          cause);
    }
    if (message.contains("permission denied")) {
      return new StartupException(
          description + " needs rights that this user does not have; choose another with " + option,
          cause);
    }
    if (cause instanceof BindException || message.contains("in use")) {
      return new StartupException(
          description
              + " is taken (is another server running?); stop it or choose another with "
              + option,
          cause);
    }
    return new StartupException(description + " can't be opened: " + cause.getMessage(), cause);
  }
}
