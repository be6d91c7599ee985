package io.elanus.engine.log.object;

import io.elanus.engine.storage.object.ObjectStat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Predicate;

/// The empty objects that name the [pages][SharedObject] in which a log may have parts, so that its
/// next writer lists only those. A writer stores a marker before its manifest, and before it uses
/// another page. It always keeps one, so an epoch without any is that of a build that stores none.
///
/// Thread-safe. Methods that access the store block.
final class PageMarkers {
  private final LogDirectory directory;
  private final String prefix;
  private final Set<String> keys = new ConcurrentSkipListSet<>();

  /// Lists the markers of a log.
  PageMarkers(LogDirectory directory) {
    this.directory = directory;
    this.prefix = directory.root() + "pages/";
    directory.objects().list(prefix).stream().map(ObjectStat::key).forEach(keys::add);
  }

  private String prefixOf(long epoch) {
    return prefix + LogDirectory.digits(epoch) + "-";
  }

  private String pageOf(String key) {
    return key.substring(prefixOf(0).length());
  }

  /// Returns the pages of all epochs, in ascending order.
  List<String> pages() {
    return keys.stream().map(this::pageOf).distinct().sorted().toList();
  }

  boolean hasAny(long epoch) {
    return keys.stream().anyMatch(key -> key.startsWith(prefixOf(epoch)));
  }

  boolean has(long epoch, String page) {
    return keys.contains(prefixOf(epoch) + page);
  }

  void add(long epoch, String page) {
    if (!has(epoch, page)) {
      directory.objects().put(prefixOf(epoch) + page, new byte[0]);
      keys.add(prefixOf(epoch) + page);
    }
  }

  /// Deletes the markers of the epochs before `epoch`, and its own for the pages that are not
  /// needed.
  void retain(long epoch, Predicate<String> isNeeded) {
    String own = prefixOf(epoch);
    for (String key : List.copyOf(keys)) {
      if (key.startsWith(own) ? !isNeeded.test(pageOf(key)) : key.compareTo(own) < 0) {
        directory.objects().deleteListed(key);
        keys.remove(key);
      }
    }
  }
}
