package io.elanus.role.streaming.recovery;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.id.CollectionId;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.FairKey;
import io.elanus.wire.message.WriteReceipt;
import java.nio.charset.StandardCharsets;

/// A receipt and the user and collection that it is charged to.
///
/// The owner is stored as a marker in front of the receipt. A marker has the layout of a receipt
/// with the tick zero, which builds without owners ignore.
///
/// @param owner has a [CollectionId] as its lane
public record OwnedReceipt(FairKey owner, WriteReceipt receipt) {
  private static final WriteReceipt.Key NO_KEY = new WriteReceipt.Key(0, 0);
  private static final FairKey UNKNOWN = FairKey.of(new CollectionId(0));

  void writeTo(ByteWriter out) {
    byte[] user =
        owner.tenant() instanceof String name ? name.getBytes(StandardCharsets.UTF_8) : new byte[0];
    long collection = ((CollectionId) owner.lane()).value();
    new WriteReceipt(NO_KEY, /* digest= */ 0, collection, /* deleted= */ 0, user, HybridTs.ZERO)
        .writeTo(out);
    receipt.writeTo(out);
  }

  static OwnedReceipt readFrom(ByteReader in) {
    WriteReceipt first = WriteReceipt.readFrom(in);
    if (first.tick().isAfter(HybridTs.ZERO)) {
      return new OwnedReceipt(UNKNOWN, first);
    }
    String user = new String(first.skipped(), StandardCharsets.UTF_8);
    return new OwnedReceipt(
        FairKey.of(user, new CollectionId(first.firstId())), WriteReceipt.readFrom(in));
  }
}
