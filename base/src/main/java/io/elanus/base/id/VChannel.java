package io.elanus.base.id;

import java.util.Objects;

/// The name of a virtual channel, an ordered stream of messages within a [PChannel]:
///
/// | name | stream |
/// | --- | --- |
/// | `<pchannel>_<collectionId>v<shard>` | one shard of a collection |
/// | `<pchannel>_vcchan` | the control channel |
/// | `<pchannel>` | messages addressed to the whole PChannel |
public record VChannel(String name) implements Comparable<VChannel> {
  public VChannel {
    Objects.requireNonNull(name);
  }

  /// Returns the channel of a collection's shard, counted from 0.
  public static VChannel of(PChannel pchannel, CollectionId collection, int shard) {
    return new VChannel(pchannel.name() + "_" + collection.value() + "v" + shard);
  }

  /// Returns the channel that addresses the whole of `pchannel`.
  public static VChannel of(PChannel pchannel) {
    return new VChannel(pchannel.name());
  }

  public boolean isControlChannel() {
    return name.endsWith("_vcchan");
  }

  /// Returns whether this channel addresses a whole PChannel.
  public boolean isPhysical() {
    return name.equals(pchannel().name());
  }

  /// Returns the collection of a shard's channel. Throws a runtime exception for any other channel.
  public CollectionId collection() {
    return new CollectionId(
        Long.parseLong(name, name.lastIndexOf('_') + 1, name.lastIndexOf('v'), 10));
  }

  /// Returns the physical channel that carries this channel.
  public PChannel pchannel() {
    int tail = name.lastIndexOf('_');
    String suffix = name.substring(tail + 1);
    // A shard's suffix looks like "451v1", whereas a bare PChannel name ends in digits only.
    boolean virtual = suffix.equals("vcchan") || suffix.indexOf('v') > 0;
    return new PChannel(virtual ? name.substring(0, tail) : name);
  }

  @Override
  public int compareTo(VChannel other) {
    return name.compareTo(other.name);
  }

  @Override
  public String toString() {
    return name;
  }
}
