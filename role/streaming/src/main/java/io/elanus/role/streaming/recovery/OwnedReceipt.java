package io.elanus.role.streaming.recovery;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.id.CollectionId;
import io.elanus.base.work.FairKey;
import io.elanus.wire.message.WriteReceipt;

/// A receipt and the user and collection that it is charged to.
///
/// @param owner has a [CollectionId] as its lane
public record OwnedReceipt(FairKey owner, WriteReceipt receipt) {
  void writeTo(ByteWriter out) {
    out.string(owner.tenant() instanceof String user ? user : "")
        .i64(((CollectionId) owner.lane()).value());
    receipt.writeTo(out);
  }

  static OwnedReceipt readFrom(ByteReader in) {
    FairKey owner = FairKey.of(in.string(), new CollectionId(in.i64()));
    return new OwnedReceipt(owner, WriteReceipt.readFrom(in));
  }
}
