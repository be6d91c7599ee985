package io.elanus.base.id;

import java.util.Objects;

/// The name of a physical channel: one log, which is owned by one StreamingNode per term (rule
/// W-01).
public record PChannel(String name) implements Comparable<PChannel> {
  public PChannel {
    Objects.requireNonNull(name);
  }

  /// Returns the channel `<prefix>_<index>`, for example `by-dev-rootcoord-dml_3`.
  public static PChannel of(String prefix, int index) {
    return new PChannel(prefix + "_" + index);
  }

  /// Returns the name of the control channel on this physical channel.
  public VChannel controlChannel() {
    return new VChannel(name + "_vcchan");
  }

  @Override
  public int compareTo(PChannel other) {
    return name.compareTo(other.name);
  }

  @Override
  public String toString() {
    return name;
  }
}
