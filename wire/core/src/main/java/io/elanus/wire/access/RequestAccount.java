package io.elanus.wire.access;

import io.elanus.base.id.CollectionId;
import io.elanus.base.work.CpuMeter;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Ties together the calls that a frontend makes to the proxy for one request of a client, so that
/// the request and its failure count once towards the usage of its user and its collection.
///
/// Thread-safe.
public final class RequestAccount {
  private volatile @Nullable CollectionId collection;
  private volatile @Nullable Consumer<Throwable> failureMeter;
  private volatile @Nullable CpuMeter cpu;
  private volatile boolean hasFailedCall;
  private volatile boolean isRestricted;
  private volatile PrincipalClaim claim = PrincipalClaim.NONE;
  private boolean isCounted;

  RequestAccount() {}

  PrincipalClaim claim() {
    return claim;
  }

  void setClaim(PrincipalClaim claim) {
    this.claim = claim;
  }

  /// Records that row policies limit the request, so its response must say nothing of other rows.
  public void markRestricted() {
    isRestricted = true;
  }

  public boolean isRestricted() {
    return isRestricted;
  }

  /// Records the collection that the request has resolved.
  public void chargeTo(CollectionId id) {
    collection = id;
  }

  /// Returns the collection that the request has resolved last, or null if there is none.
  public @Nullable CollectionId collection() {
    return collection;
  }

  /// Sets the meter to which the later tasks and reads of the request are charged.
  public void meterWith(CpuMeter meter) {
    cpu = meter;
  }

  /// Returns the meter of the request, or null unless it is listed among the running ones.
  public @Nullable CpuMeter cpu() {
    return cpu;
  }

  /// Returns true the first time, and false afterwards.
  public synchronized boolean markCounted() {
    boolean isFirst = !isCounted;
    isCounted = true;
    return isFirst;
  }

  /// Records that the proxy has counted a failed call.
  public void markFailedCall() {
    hasFailedCall = true;
  }

  public boolean hasFailedCall() {
    return hasFailedCall;
  }

  /// Sets the receiver of [#failed], which must neither block nor throw.
  public void onFailure(Consumer<Throwable> meter) {
    failureMeter = meter;
  }

  /// Reports that the client gets `failure` as its response. Does nothing if the request has not
  /// reached the proxy, since it then has neither a user nor a collection.
  public void failed(Throwable failure) {
    Consumer<Throwable> meter = failureMeter;
    if (meter != null) {
      meter.accept(failure);
    }
  }
}
