package io.elanus.dist.local;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.URI;
import java.net.URISyntaxException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Asks the processes of a local cluster whether they can serve. Each call blocks for at most a few
/// seconds.
///
/// @param managementHost the address that the management ports listen on
record Probes(InetAddress managementHost) {
  private static final int TIMEOUT_MS = 2000;

  /// Returns whether a store accepts connections, or a role reports that it is ready.
  boolean isReady(Service service) {
    try {
      if (service.isStore()) {
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
          InetAddress loopback = InetAddress.ofLiteral(Ports.LOOPBACK);
          socket.connect(new InetSocketAddress(loopback, service.port()), TIMEOUT_MS);
          return true;
        }
      }
      return get(service, "/readyz").getResponseCode() == HttpURLConnection.HTTP_OK;
    } catch (IOException e) {
      return false;
    }
  }

  /// Returns whether `coordinator` is the active one and all PChannels are open. If authorization
  /// or TLS hides them, returns true; the first writes then wait for their channels.
  boolean hasOpenChannels(Service coordinator) {
    try {
      HttpURLConnection response = get(coordinator, "/api/v1/_cluster/channels");
      int status = response.getResponseCode();
      if (status == HttpURLConnection.HTTP_UNAUTHORIZED
          || status == HttpURLConnection.HTTP_FORBIDDEN) {
        return true;
      }
      try (InputStream body = response.getInputStream()) {
        JsonNode channels = JsonMapper.shared().readTree(body.readAllBytes());
        return !channels.isEmpty()
            && channels.valueStream().allMatch(channel -> channel.path("open").asBoolean(false));
      }
    } catch (IOException e) {
      return false;
    }
  }

  private HttpURLConnection get(Service service, String path) throws IOException {
    String host =
        managementHost.isAnyLocalAddress() ? Ports.LOOPBACK : managementHost.getHostAddress();
    URI uri;
    try {
      uri = new URI("http", null, host, service.managementPort(), path, null, null);
    } catch (URISyntaxException e) {
      throw new IllegalArgumentException(e);
    }
    HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
    connection.setConnectTimeout(TIMEOUT_MS);
    connection.setReadTimeout(TIMEOUT_MS);
    return connection;
  }
}
