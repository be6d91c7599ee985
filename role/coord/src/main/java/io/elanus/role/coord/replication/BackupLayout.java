package io.elanus.role.coord.replication;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.service.BackupManifest;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/// The keys of a backup repository. See docs/internals/format/backup-repository.md.
public final class BackupLayout {
  /// The prefix of the manifests, one per backup.
  public static final String MANIFESTS = "backup-manifests/";

  /// The prefix of the files, which the backups share.
  public static final String FILES = "backup-files/";

  /// The length of a SHA-256 digest in hexadecimal.
  public static final int DIGEST_CHARS = 64;

  private static final DateTimeFormatter NAME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss.SSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  private BackupLayout() {}

  /// Returns the path in a repository of the server's file `file.from()`. That path alone is
  /// ambiguous, because two copies of a data directory allocate the same ids.
  public static String pathOf(FileCopy file) {
    ContentSummary summary = file.summary();
    String range =
        summary == null ? "0 0" : summary.minTs().value() + " " + summary.maxTs().value();
    String identity = file.from() + " " + file.sizeBytes() + " " + range;
    String digest = Sha256.hex(identity.getBytes(StandardCharsets.UTF_8));
    return FILES + digest + "/" + file.from().substring(file.from().lastIndexOf('/') + 1);
  }

  /// Completes a backup whose files are stored below the key prefix `root`, and returns its name.
  /// Blocks.
  public static String commit(ObjectStore store, String root, HybridTs ts, byte[] manifest) {
    String name = NAME.format(Instant.ofEpochMilli(ts.physicalMs())) + "-" + ts.value();
    byte[] checksum = (Sha256.hex(manifest) + "\n").getBytes(StandardCharsets.US_ASCII);
    byte[] content =
        ByteBuffer.allocate(checksum.length + manifest.length).put(checksum).put(manifest).array();
    String key = root + MANIFESTS + name;
    store.put(key, content);
    if (!Arrays.equals(store.get(key), content)) {
      store.delete(key);
      throw DbException.withExactMessage(ErrorCode.IO_FAILED, key + " was not stored intact");
    }
    return name;
  }

  /// Returns the JSON of a stored manifest, unless that is corrupt.
  public static Optional<byte[]> jsonOf(byte[] stored) {
    byte[] json =
        Arrays.copyOfRange(stored, Math.min(stored.length, DIGEST_CHARS + 1), stored.length);
    boolean isIntact =
        json.length > 0
            && Sha256.hex(json)
                .equals(new String(stored, 0, DIGEST_CHARS, StandardCharsets.US_ASCII));
    return isIntact ? Optional.of(json) : Optional.empty();
  }

  /// Decodes messages of a manifest.
  public static List<Message> decode(Collection<byte[]> messages) {
    return messages.stream().map(each -> MessageCodec.decode(each).body()).toList();
  }

  /// Lists the files of a backup. One that snapshots share is listed for each of them.
  public static List<FileCopy> filesOf(BackupManifest manifest) {
    List<FileCopy> files = new ArrayList<>(FileCopy.allOf(manifest.segments(), manifest.deltas()));
    decode(manifest.definitions()).forEach(each -> files.addAll(filesOf(each)));
    return files;
  }

  /// Lists the files that a definition refers to.
  public static List<FileCopy> filesOf(Message definition) {
    return switch (definition) {
      case Message.AddFileResource(var file) -> List.of(FileCopy.ofResource(file.contentPath()));
      case Message.CreateSnapshot(var snapshot) ->
          FileCopy.allOf(snapshot.contents().segments(), snapshot.contents().deltas());
      default -> List.of();
    };
  }
}
