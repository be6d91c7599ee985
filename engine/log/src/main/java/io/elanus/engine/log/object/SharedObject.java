package io.elanus.engine.log.object;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// An object with one [Part] for each of several logs. Its key names the object that each part
/// belongs to, so that a listing tells a new writer what to download, and [SharedUploads] what to
/// delete.
///
/// Its key begins with a *page*, which a process replaces after a few thousand objects. In a bucket
/// with versioning or soft delete, listings step over the deleted objects, of which the whole
/// directory has millions.
///
/// Immutable.
///
/// @param members in the order of the parts
record SharedObject(String key, List<Member> members) {
  /// The length of all members' names that fits into one component of a key.
  static final int MAX_NAMES_LENGTH = 220;

  /// Stands for all pages, and for the objects of the builds that have none.
  static final String ALL_PAGES = "";

  private static final Pattern MEMBER = Pattern.compile("_(\\d+)\\.(\\d+)\\.(\\d+)");

  /// The object `sequence` of a log, as the writer of `epoch` fills it.
  record Member(PChannel pchannel, long epoch, long sequence) {
    String name() {
      return pchannel.name().substring(prefixOf(pchannel).length()) + "." + epoch + "." + sequence;
    }
  }

  /// Consecutive records of a member.
  ///
  /// @param firstIndex the index of the first record in the member
  /// @param acknowledged the last record of the log that was acknowledged before the upload
  record Part(int firstIndex, MessageId acknowledged, List<ByteBuffer> records) {}

  private static String prefixOf(PChannel pchannel) {
    return pchannel.name().substring(0, pchannel.name().lastIndexOf('_'));
  }

  /// Returns the directory of the objects that `pchannel` shares with the others of its cluster.
  static String directoryOf(PChannel pchannel) {
    return ObjectKeys.WAL + "/" + prefixOf(pchannel) + ".shared/";
  }

  /// Names a page. Those of a process must have increasing numbers; two processes may share one.
  static String page(long number) {
    return "p" + LogDirectory.digits(number) + "-";
  }

  /// Names the `number`th shared object of a process in `page`. The key is unique, because each
  /// epoch of a log belongs to one process.
  static SharedObject of(String page, long number, List<Member> members) {
    StringBuilder key = new StringBuilder(directoryOf(members.getFirst().pchannel));
    key.append(page).append(String.format(Locale.ROOT, "%09d", number));
    members.forEach(member -> key.append(member.name()));
    return new SharedObject(key.toString(), members);
  }

  /// Returns the objects of `page` in the [directory][#directoryOf] of `pchannel`. Those of one
  /// process are in the order of their uploads. Blocks.
  static List<SharedObject> list(ObjectStore objects, PChannel pchannel, String page) {
    String directory = directoryOf(pchannel);
    List<SharedObject> listed = new ArrayList<>();
    for (ObjectStat object : objects.list(directory + page)) {
      List<Member> members = new ArrayList<>();
      for (Matcher it = MEMBER.matcher(object.key().substring(directory.length())); it.find(); ) {
        members.add(
            new Member(
                PChannel.of(prefixOf(pchannel), Integer.parseInt(it.group(1))),
                Long.parseLong(it.group(2)),
                Long.parseLong(it.group(3))));
      }
      listed.add(new SharedObject(object.key(), members));
    }
    return listed;
  }

  byte[] encode(List<Part> parts) {
    List<ByteBuffer> encoded = new ArrayList<>();
    for (Part part : parts) {
      List<ByteBuffer> records = new ArrayList<>(part.records);
      records.addFirst(ByteBuffer.allocate(Integer.BYTES).putInt(0, part.firstIndex));
      encoded.add(ByteBuffer.wrap(LogObject.encode(key, part.acknowledged.value(), records)));
    }
    return LogObject.encode(key, /* acknowledged= */ -1, encoded);
  }

  /// Returns a copy of the part of `member`. Throws DATA_INTEGRITY if `content` is corrupt.
  Part decode(Member member, byte[] content) {
    WalRecord encoded = LogObject.decode(key, 0, content).records().get(members.indexOf(member));
    LogObject part = LogObject.decode(key, 0, encoded.payload());
    List<ByteBuffer> records = part.records().stream().map(WalRecord::view).toList();
    return new Part(
        records.getFirst().getInt(0),
        new MessageId(part.acknowledged()),
        records.subList(1, records.size()));
  }
}
