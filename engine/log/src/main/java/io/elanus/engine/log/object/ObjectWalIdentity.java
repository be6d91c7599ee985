package io.elanus.engine.log.object;

import io.elanus.base.id.StoreIdentity;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/// Keeps the identity in the names of empty objects, so that a delayed write cannot set it back.
///
/// Thread-safe.
record ObjectWalIdentity(ObjectStore objects, String channelPrefix) implements WalIdentity {
  private String directory() {
    return ObjectKeys.WAL + "/" + channelPrefix + ".identity/";
  }

  /// Returns the stored identities, the highest generation first.
  private List<StoreIdentity> list() {
    return objects.list(directory()).stream()
        .map(object -> StoreIdentity.parse(object.key().substring(directory().length())))
        .sorted(Comparator.comparingLong(StoreIdentity::generation).reversed())
        .toList();
  }

  @Override
  public Optional<StoreIdentity> read() {
    return list().stream().findFirst();
  }

  @Override
  public void write(StoreIdentity identity) {
    objects.put(directory() + identity, new byte[0]);
    // Two stay, because a concurrent listing could miss both a new object and a deleted one.
    list().stream().skip(2).forEach(old -> objects.delete(directory() + old));
  }

  @Override
  public boolean hasLogs() {
    return !objects.list(ObjectKeys.WAL + "/" + channelPrefix + "_").isEmpty();
  }
}
