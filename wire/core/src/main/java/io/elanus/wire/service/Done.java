package io.elanus.wire.service;

/// The empty response of a call that has no result.
public record Done() {
  public static final Done INSTANCE = new Done();
}
