package io.elanus.wire.message;

/// Identifies a client's write so that retried appends take effect once (rule W-12), like Kafka's
/// producer id and sequence number. All messages of a transaction carry the same header.
///
/// @param writer identifies the proxy process
/// @param sequence the writer's counter for this write
/// @param settled the writer's low watermark on this PChannel: writes with a lower sequence are
///   complete and will not be retried, so their deduplication state can be evicted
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
