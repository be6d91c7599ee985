package io.elanus.server.status;

import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.grpc.ServerServiceDefinition;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.protobuf.services.HealthStatusManager;
import java.time.Duration;
import java.util.List;

/// Serves gRPC's health checking protocol. The empty service name follows `/healthz`, and
/// `readiness` follows `/readyz`.
///
/// Thread-safe: guarded by `this`.
public final class GrpcHealth implements AutoCloseable {
  private static final Duration UPDATE_INTERVAL = Duration.ofMillis(250);

  private final NodeStatus status;
  private final HealthStatusManager manager = new HealthStatusManager();
  private final Timers.Cancellable timer;
  private boolean isTerminal;

  public GrpcHealth(NodeStatus status, Threads threads) {
    this.status = status;
    update();
    this.timer =
        threads
            .timers()
            .every(
                UPDATE_INTERVAL,
                threads.loop("server/health", /* mailboxBound= */ 4),
                this::update);
  }

  public ServerServiceDefinition service() {
    return manager.getHealthService().bindService();
  }

  private synchronized void update() {
    if (!isTerminal) {
      set(HealthStatusManager.SERVICE_NAME_ALL_SERVICES, status.healthProblems());
      set("readiness", status.readinessProblems());
    }
  }

  private void set(String service, List<String> problems) {
    manager.setStatus(
        service, problems.isEmpty() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING);
  }

  /// Reports every service as not serving from now on.
  public synchronized void enterTerminalState() {
    isTerminal = true;
    manager.enterTerminalState();
  }

  @Override
  public void close() {
    timer.cancel();
  }
}
