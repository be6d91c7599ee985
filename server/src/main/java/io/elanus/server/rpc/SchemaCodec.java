package io.elanus.server.rpc;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.bytes.ByteReader;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.wire.codec.WireJson;
import java.nio.ByteBuffer;
import java.util.Arrays;

/// Converts schemas to and from JSON, with a cache in each direction. Every read of a QueryNode
/// carries its collection's schema, which is larger than the rest of the request's JSON.
///
/// Thread-safe.
final class SchemaCodec {
  /// Bounds the JSON in each cache.
  private static final long CACHE_BYTES = 1 << 20;

  /// Weak keys are compared by identity, which is cheap. A delegator keeps one instance per
  /// version.
  private static final Cache<CollectionSchema, byte[]> ENCODED =
      Caffeine.newBuilder()
          .weakKeys()
          .maximumWeight(CACHE_BYTES)
          .weigher((CollectionSchema _, byte[] json) -> json.length)
          .executor(Runnable::run)
          .build();

  private static final Cache<ByteBuffer, CollectionSchema> DECODED =
      Caffeine.newBuilder()
          .maximumWeight(CACHE_BYTES)
          .weigher((ByteBuffer json, CollectionSchema _) -> json.remaining())
          .executor(Runnable::run)
          .build();

  private SchemaCodec() {}

  /// Returns the JSON of `schema`, which must not be modified.
  static byte[] encode(CollectionSchema schema) {
    return ENCODED.get(schema, WireJson::write);
  }

  /// Decodes the remaining bytes of `in`.
  static CollectionSchema decode(ByteReader in) {
    int length = in.remaining();
    int from = in.skip(length);
    CollectionSchema schema = DECODED.getIfPresent(ByteBuffer.wrap(in.array(), from, length));
    if (schema == null) {
      byte[] json = Arrays.copyOfRange(in.array(), from, from + length);
      schema = WireJson.read(json, CollectionSchema.class);
      DECODED.put(ByteBuffer.wrap(json), schema);
    }
    return schema;
  }
}
