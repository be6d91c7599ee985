package io.elanus.server.transport;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import io.elanus.wire.http.OriginList;

/// The origins and host names that the HTTP ports accept.
public record BrowserConfig(
    @Key(
            value = "elanus.http.allowedOrigins",
            defaultValue = "",
            doc =
                "Comma-separated origins of web pages that may send requests (CORS), such as"
                    + " `https://app.example.com`. Requests with any other Origin header are rejected.")
        String allowedOrigins,
    @Key(
            value = "elanus.http.allowedHosts",
            empty = Key.Empty.REJECTED,
            defaultValue = "",
            doc =
                "Comma-separated names accepted in the Host header besides `localhost` and IP"
                    + " addresses; `*` accepts all. If empty, only ports bound to loopback check it.")
        String allowedHosts) {
  public BrowserConfig {
    // Validates the list at startup.
    OriginList.parse("elanus.http.allowedOrigins", allowedOrigins);
    if (allowedHosts.matches("[,\\s]+")) {
      throw Settings.empty("elanus.http.allowedHosts");
    }
  }

  OriginList origins() {
    return OriginList.parse("elanus.http.allowedOrigins", allowedOrigins);
  }
}
