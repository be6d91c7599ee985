package io.elanus.engine.log.embedded;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.FileDirectory;
import io.elanus.base.id.StoreIdentity;
import io.elanus.engine.log.WalIdentity;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/// Keeps the identity in the name of an empty file, `identity.<identity>`, which a crash cannot
/// leave half written. Of several such files, the one with the highest generation counts.
///
/// Thread-safe.
record IdentityFile(FileDirectory root) implements WalIdentity {
  private static final String PREFIX = "identity.";

  @Override
  public Optional<StoreIdentity> read() {
    try {
      return names().stream()
          .map(IdentityFile::parse)
          .max(Comparator.comparingLong(StoreIdentity::generation));
    } catch (IOException e) {
      throw failed(e);
    }
  }

  @Override
  public void write(StoreIdentity identity) {
    try {
      List<String> replaced =
          names().stream()
              .filter(name -> parse(name).generation() < identity.generation())
              .toList();
      root.create(PREFIX + identity).close();
      root.sync();
      for (String name : replaced) {
        root.delete(name);
      }
    } catch (IOException e) {
      throw failed(e);
    }
  }

  @Override
  public boolean hasLogs() {
    try {
      return root.listDirectories().stream().anyMatch(name -> name.matches(".+_[0-9]+"));
    } catch (IOException e) {
      throw failed(e);
    }
  }

  private static StoreIdentity parse(String name) {
    return StoreIdentity.parse(name.substring(PREFIX.length()));
  }

  private List<String> names() throws IOException {
    return root.listFiles().stream().filter(name -> name.startsWith(PREFIX)).toList();
  }

  private DbException failed(IOException cause) {
    return DbException.withMessageSuffix(ErrorCode.IO_FAILED, root.pathOf(PREFIX) + "*: " + cause)
        .causedBy(cause);
  }
}
