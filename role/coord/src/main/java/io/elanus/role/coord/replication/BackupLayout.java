package io.elanus.role.coord.replication;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier.Format;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.BackupManifest;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The keys of a backup repository. See docs/internals/format/backup-repository.md.
public final class BackupLayout {
  /// The prefix of the manifests, one per backup.
  public static final String MANIFESTS = "backup-manifests/";

  /// The prefix of the files, which the backups share.
  public static final String FILES = "backup-files/";

  private static final DateTimeFormatter NAME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss.SSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  /// A segment, delta log or file resource.
  ///
  /// @param source its path in the server's object store
  /// @param path its path in the repository
  /// @param sizeBytes an estimate, for progress reports
  /// @param summary null for a file resource
  public record Entry(
      Format format, String source, String path, long sizeBytes, @Nullable ContentSummary summary) {
    /// Locates a segment.
    public static Entry of(SegmentMeta segment) {
      SegmentStats stats = segment.stats();
      return of(Format.SEGMENT, segment.path(), stats.sizeBytes(), stats.summary());
    }

    /// Locates a delta log.
    public static Entry of(DeltaLogMeta delta) {
      return of(Format.DELTA_LOG, delta.path(), 24L * delta.entries(), delta.summary());
    }

    static Entry of(FileResourceMeta file) {
      return of(Format.FILE_RESOURCE, file.contentPath(), 0, /* summary= */ null);
    }

    /// The path alone is ambiguous, because two copies of a data directory allocate the same ids.
    private static Entry of(
        Format format, String source, long sizeBytes, @Nullable ContentSummary summary) {
      String range =
          summary == null ? "0 0" : summary.minTs().value() + " " + summary.maxTs().value();
      String identity = source + " " + sizeBytes + " " + range;
      String digest = Sha256.hex(identity.getBytes(StandardCharsets.UTF_8));
      String path = FILES + digest + source.substring(source.lastIndexOf('/'));
      return new Entry(format, source, path, sizeBytes, summary);
    }
  }

  private BackupLayout() {}

  /// Completes a backup whose files are stored below the key prefix `root`, and returns its name.
  /// Blocks.
  public static String commit(ObjectStore store, String root, HybridTs ts, byte[] manifest) {
    String name = NAME.format(Instant.ofEpochMilli(ts.physicalMs())) + "-" + ts.value();
    store.put(
        root + MANIFESTS + name,
        out -> {
          ObjectWriter.writeFully(
              out, (Sha256.hex(manifest) + "\n").getBytes(StandardCharsets.US_ASCII));
          ObjectWriter.writeFully(out, manifest);
        });
    return name;
  }

  /// Decodes messages of a manifest.
  public static List<Message> decode(Collection<byte[]> messages) {
    return messages.stream().map(each -> MessageCodec.decode(each).body()).toList();
  }

  /// Lists the files of a backup. One that snapshots share is listed for each of them.
  public static List<Entry> entriesOf(BackupManifest manifest) {
    List<Entry> entries = new ArrayList<>();
    manifest.segments().forEach(each -> entries.add(Entry.of(each)));
    manifest.deltas().forEach(each -> entries.add(Entry.of(each)));
    decode(manifest.definitions()).forEach(each -> entries.addAll(entriesOf(each)));
    return entries;
  }

  /// Lists the files that a definition refers to.
  public static List<Entry> entriesOf(Message definition) {
    return switch (definition) {
      case Message.AddFileResource(var file) -> List.of(Entry.of(file));
      case Message.CreateSnapshot(var snapshot) ->
          Stream.concat(
                  snapshot.contents().segments().stream().map(Entry::of),
                  snapshot.contents().deltas().stream().map(Entry::of))
              .toList();
      default -> List.of();
    };
  }
}
