package io.elanus.dist;

import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Closes the server from a JVM shutdown hook, on SIGTERM or Ctrl-C. A hook must be an unstarted
/// thread, so it cannot come from the injected thread factory.
///
/// Thread-safe.
final class ShutdownSignal {
  private static final Logger log = LoggerFactory.getLogger(ShutdownSignal.class);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);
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

  /// Exits at the end of standard input. The system closes a parent's pipe even if the parent is
  /// killed. Nobody is left then to kill a server that does not close, so it halts by itself.
  static void exitOnEof() {
    Thread.ofPlatform()
        .name("stdin")
        .daemon()
        .start(() -> {
          try {
            System.in.transferTo(OutputStream.nullOutputStream());
            Thread.ofPlatform().name("exit").start(() -> System.exit(0)).join(CLOSE_TIMEOUT);
          } catch (IOException | InterruptedException e) {
            log.atWarn().setCause(e).log("cannot wait for the end of standard input");
          }
          Runtime.getRuntime().halt(1);
        });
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
