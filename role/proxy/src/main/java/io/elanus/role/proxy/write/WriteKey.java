package io.elanus.role.proxy.write;

import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.bytes.Sha256;
import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.service.CallContext;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.IntStream;

/// The identity of an idempotent write (rule W-17).
///
/// @param hash covers the client's key, the user, the principal, the operation and the collection
///   id
/// @param digest covers the payload. It need not resist attacks, because keys are scoped by user.
record WriteKey(WriteReceipt.Key hash, long digest, String user) {
  private static final int MAX_LENGTH = 256;
  private static final int BUFFER_BYTES = 8192;

  /// Returns whether the write of `context` has a key.
  static boolean isPresent(CallContext context, CachedCollection collection) {
    return !context.idempotencyKey().isEmpty()
        || (context.isClientRequestId() && collection.writePolicy().usesRequestIds());
  }

  /// Hashes a request. Throws PARAMETER_INVALID if its key is too long.
  static WriteKey of(CallContext context, CollectionId collection, WriteRequest request) {
    String key = context.idempotencyKey();
    if (key.length() > MAX_LENGTH) {
      throw DbException.outOfRange("length of the idempotency key", key.length(), 1, MAX_LENGTH);
    }
    HashStream64 payload = Hashing.xxh3_64().hashStream().putString(request.partition());
    String operation =
        switch (request) {
          case WriteRequest.Insert insert -> {
            putColumns(insert.columns(), /* withNulls= */ false, payload.putInt(insert.rowCount()));
            yield "insert";
          }
          case WriteRequest.Upsert upsert -> {
            boolean isPartial = upsert.options().partial();
            putColumns(
                upsert.columns(),
                /* withNulls= */ isPartial,
                payload.putInt(upsert.rowCount()).putBoolean(isPartial));
            payload.putByteArray(WireJson.write(upsert.options().arrayOps()));
            yield "upsert";
          }
          case WriteRequest.Delete delete -> {
            payload
                .putString(delete.expression())
                .putByteArray(WireJson.write(List.of(delete.templates(), delete.params())));
            yield "delete";
          }
          case WriteRequest.Update update -> {
            putColumns(update.values(), /* withNulls= */ true, payload);
            payload
                .putString(update.filter())
                .putByteArray(WireJson.write(List.of(update.templates(), update.params())));
            yield "update";
          }
        };
    long digest = payload.getAsLong();
    ByteWriter scope = new ByteWriter(128);
    scope.string(operation).i64(collection.value()).string(context.caller().user()).string(key);
    String principal = context.caller().claim().principal();
    if (!principal.isEmpty()) {
      scope.string(principal); // The tenants of one application choose their keys independently.
    }
    if (key.isEmpty()) {
      scope.string(context.requestId()).i64(digest); // Clients may reuse a request id.
    }
    String hex = Sha256.hex(scope.toArray());
    return new WriteKey(
        new WriteReceipt.Key(
            HexFormat.fromHexDigitsToLong(hex, 0, 16), HexFormat.fromHexDigitsToLong(hex, 16, 32)),
        digest,
        context.caller().user());
  }

  /// Hashes the columns in the order of their names.
  ///
  /// @param withNulls false to omit columns of only nulls, which SDKs add to a retry once they
  ///   learn of a new field
  private static void putColumns(List<NamedColumn> columns, boolean withNulls, HashStream64 out) {
    for (NamedColumn named :
        columns.stream().sorted(Comparator.comparing(NamedColumn::name)).toList()) {
      Column column = named.column();
      if (!withNulls && IntStream.range(0, column.rows()).allMatch(column::isNull)) {
        continue;
      }
      out.putString(named.name()).putInt(column.type().number()).putInt(column.dim());
      if (column.hasNulls() || column.offsets() != null) {
        for (int row = 0; row < column.rows(); row++) {
          out.putInt(column.isNull(row) ? -1 : column.dataBytesAt(row));
        }
      }
      long end = column.dataOffsetAt(column.rows());
      byte[] buffer = new byte[(int) Math.min(BUFFER_BYTES, end)];
      for (long offset = column.dataOffsetAt(0); offset < end; offset += buffer.length) {
        int length = (int) Math.min(buffer.length, end - offset);
        MemorySegment.copy(column.data(), ValueLayout.JAVA_BYTE, offset, buffer, 0, length);
        out.putBytes(buffer, 0, length);
      }
    }
  }

  /// Returns the key of the receipt of the shard with this index.
  WriteReceipt.Key ofShard(int shard) {
    return new WriteReceipt.Key(hash.high(), hash.low() + 1 + shard);
  }

  /// Returns the identity of a further write of the same request.
  WriteKey next() {
    return new WriteKey(new WriteReceipt.Key(hash.high() + 1, hash.low()), digest, user);
  }
}
