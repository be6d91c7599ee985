package io.elanus.frontend.grpc;

import io.grpc.Context;
import java.util.concurrent.CompletableFuture;

/// Tells the transport who makes a call, before its request is read. A call whose interceptors do
/// not use the gate is anonymous: its message is limited to a few kilobytes, and its memory comes
/// from the port's allowance for unauthenticated clients.
///
/// Thread-safe.
public interface CallGate {
  /// The gate of a call that no transport controls.
  CallGate NONE =
      new CallGate() {
        @Override
        public void hold() {}

        @Override
        public void reserveUntil(CompletableFuture<?> check) {}

        @Override
        public void admit(String user) {}
      };

  Context.Key<CallGate> KEY = Context.keyWithDefault("elanus-gate", NONE);

  /// Leaves the request unread until [#admit]. Must be called while the call starts.
  void hold();

  /// Accounts for a pending `check`, which retains the call even if its client cancels it.
  void reserveUntil(CompletableFuture<?> check);

  /// Lets the request be read into the caller's share of the memory.
  ///
  /// @param user empty if clients are not authenticated; the address then identifies the caller
  void admit(String user);

  /// Returns the gate of the current call.
  static CallGate current() {
    return KEY.get();
  }
}
