package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.json.AdoptedKey;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.service.DataNodeService.CheckDynamicKey;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import io.elanus.wire.service.Done;
import java.util.Objects;

/// Checks that a new field hides no value of the dynamic key with its name.
///
/// Thread-safe: stateless. Calls block the calling thread.
public final class DynamicKeyCheck {
  private DynamicKeyCheck() {}

  /// Implements [io.elanus.wire.service.DataNodeService#checkDynamicKey]. The error quotes no row,
  /// because whoever may change the schema need not be allowed to read.
  public static Done run(ObjectStore store, Workspace workspace, CheckDynamicKey request) {
    RestoreSegment.Origin from = request.rows();
    FieldSchema field = request.field();
    FieldId dynamicId = Objects.requireNonNull(from.collection().schema().dynamicField()).id();
    DeadRowFilter deadRows = DeadRowFilter.of(from.collection(), from.deltas(), from.readTs());
    try (InputSegments inputs = new InputSegments(store, workspace)) {
      LiveRows live = inputs.live(from.segment(), deadRows);
      Column dynamic = live.segment().column(dynamicId);
      for (int i = 0; dynamic != null && i < live.rows().length; i++) {
        workspace.checkCancelled();
        if (!AdoptedKey.fits(field, dynamic, live.rows()[i])) {
          throw DbException.invalid(
              "rows have a dynamic key %s whose values the new %s field %s; choose another name or type, or update those rows first"
                  .formatted(
                      field.name(),
                      field.type().wireName(),
                      field.adoptsDynamicKey() ? "cannot hold" : "would hide"));
        }
      }
      return Done.INSTANCE;
    }
  }
}
