package io.elanus.engine.storage.object;

import io.elanus.base.fs.DiskBudget;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;

/// Wraps the channel passed to an [ObjectWriter]. It writes each buffer completely and ignores
/// `close`, because the store still has to sync or map the file.
///
/// Not thread-safe.
public final class CloseShieldChannel implements WritableByteChannel {
  private final WritableByteChannel file;
  private final DiskBudget.FileClaim claim;

  public CloseShieldChannel(WritableByteChannel file) {
    this(file, _ -> {});
  }

  /// Creates a channel that grows `claim` before each write.
  public CloseShieldChannel(WritableByteChannel file, DiskBudget.FileClaim claim) {
    this.claim = claim;
    this.file = file;
  }

  @Override
  public int write(ByteBuffer source) throws IOException {
    int length = source.remaining();
    claim.grow(length);
    while (source.hasRemaining()) {
      file.write(source);
    }
    return length;
  }

  @Override
  public boolean isOpen() {
    return true;
  }

  @Override
  public void close() {}
}
