package io.elanus.wire.message;

/// Names a client's write to a PChannel, so that it happens once however often its append is tried.
/// A `writer` is a proxy's process; `sequence` counts its writes, and those before `settled` have
/// been answered on this PChannel: they are not tried again and may be forgotten there. All
/// messages of a transaction carry the same.
///
/// Immutable.
public record WriteHeader(long writer, long sequence, long settled) {
  static WriteHeader parse(String text) {
    String[] parts = text.split("/", -1);
    return new WriteHeader(
        Long.parseLong(parts[0]), Long.parseLong(parts[1]), Long.parseLong(parts[2]));
  }

  String encode() {
    return writer + "/" + sequence + "/" + settled;
  }
}
