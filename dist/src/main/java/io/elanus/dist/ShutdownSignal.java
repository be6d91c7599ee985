package io.elanus.dist;

import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Closes the server from a JVM shutdown hook, on SIGTERM or Ctrl-C. A hook must be an unstarted
/// thread, so it cannot come from the injected thread factory.
///
/// Thread-safe.
final class ShutdownSignal {
  private static final Logger log = LoggerFactory.getLogger(ShutdownSignal.class);
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  private ShutdownSignal() {}

  /// Registers a shutdown hook that closes `node`.
  static ShutdownSignal closing(AutoCloseable node) {
    ShutdownSignal signal = new ShutdownSignal();
    Runtime.getRuntime()
        .addShutdownHook(
            Thread.ofPlatform()
                .name("shutdown")
                .unstarted(() -> {
                  try {
                    node.close();
                  } catch (Exception e) {
                    log.atWarn().setCause(e).log("the server did not close cleanly");
                  }
                  Logging.flush();
                  signal.closed.complete(null);
                }));
    return signal;
  }

  /// Ends the process without closing the server, which would wait for the failed store.
  static void halt(Throwable cause) {
    log.atError().setCause(cause).log("exiting after a storage failure");
    Main.printMessage(String.valueOf(cause.getMessage()));
    Logging.flush();
    Runtime.getRuntime().halt(1);
  }

  /// Returns a future that completes once the server is closed.
  CompletableFuture<Void> closed() {
    return closed;
  }
}
