package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.meta.SnapshotMeta.Pin;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest.PinSnapshotData;
import io.elanus.wire.service.DdlRequest.UnpinSnapshotData;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/// Pins and unpins snapshots. A pin prevents DropSnapshot while a client reads the files. Expired
/// pins are removed lazily by the next pin or unpin.
///
/// Requests are passed to [DdlIdempotency] with empty database and collection names, so that a
/// retry still matches after a rename.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class SnapshotPinDdl {
  /// Bounded because pins are stored in the snapshot's catalog entry.
  private static final int MAX_PINS = 1000;

  private final Catalog catalog;
  private final DdlRunner runner;
  private final Clock clock;

  SnapshotPinDdl(Catalog catalog, DdlRunner runner, Clock clock) {
    this.catalog = catalog;
    this.runner = runner;
    this.clock = clock;
  }

  boolean isPinned(SnapshotMeta snapshot) {
    return !activePins(snapshot).isEmpty();
  }

  private List<Pin> activePins(SnapshotMeta snapshot) {
    long now = clock.wallMs();
    return snapshot.pins().stream().filter(pin -> pin.isActiveAt(now)).toList();
  }

  DdlPlan pin(PinSnapshotData request) {
    CollectionMeta collection = catalog.requireCollection(request.database(), request.collection());
    SnapshotMeta snapshot = SnapshotDdl.require(catalog, collection, request.name());
    if (activePins(snapshot).size() >= MAX_PINS) {
      throw DbException.withMessagePrefix(
          ErrorCode.RESOURCE_INSUFFICIENT,
          "snapshot " + snapshot.name() + " has " + MAX_PINS + " pins already");
    }
    long ttlMs = request.ttlSeconds() * 1000;
    // Zero means that the pin never expires.
    long untilMs = ttlMs == 0 ? 0 : clock.wallMs() + ttlMs;
    return DdlPlan.withNewId(id -> {
      List<Pin> pins = new ArrayList<>(activePins(snapshot));
      pins.add(new Pin(id, untilMs));
      return new Message.PinSnapshot(collection.id(), snapshot.id(), pins);
    });
  }

  /// Removes a pin. Succeeds if it does not exist.
  CompletableFuture<DdlResponse> unpin(CallContext context, UnpinSnapshotData request) {
    SnapshotMeta pinned = catalog.pinnedSnapshot(request.pinId());
    if (pinned == null) {
      return runner.noOpResponse(context);
    }
    CollectionMeta former = pinned.collection();
    DdlLocks locks =
        _ -> DdlLocks.keysOf(Objects.requireNonNullElse(catalog.collection(former.id()), former));
    return runner.run(
        context,
        request,
        DdlScope.inCluster(MessageType.PIN_SNAPSHOT, locks),
        _ -> checkUnpin(request.pinId()));
  }

  private DdlPlan checkUnpin(long pinId) {
    SnapshotMeta snapshot = catalog.pinnedSnapshot(pinId);
    if (snapshot == null) {
      return DdlPlan.NO_OP;
    }
    List<Pin> remaining = activePins(snapshot).stream().filter(pin -> pin.id() != pinId).toList();
    return DdlPlan.change(
        new Message.PinSnapshot(snapshot.collection().id(), snapshot.id(), remaining));
  }
}
